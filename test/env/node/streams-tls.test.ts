/** The settings with which a TLS listener is refused before its socket is opened. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { issue } from "../../../src/env/node/pki.ts";
import { tlsStreams } from "../../../src/env/node/streams-tls.ts";

test("a TLS listener needs a certificate, and a CA bundle for client authentication", () => {
  const listen = (options: object) => () => tlsStreams(options).listen({ host: "127.0.0.1", port: 0 }, assert.fail);
  const { cert, key } = issue("server");
  assert.throws(listen({ cert, key, requireClientCert: true }), /needs a CA bundle/);
  assert.throws(listen({ ca: cert }), /a key and a certificate/);
});
