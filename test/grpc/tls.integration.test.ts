/** Tests gRPC and HTTP/1.1 on one TLS port, regardless of the protocol negotiated by ALPN. */
import assert from "node:assert/strict";
import https from "node:https";
import { after, before, describe, it, type TestContext } from "node:test";
import tls from "node:tls";
import * as grpc from "@grpc/grpc-js";
import { Prng } from "../../src/base/prng.ts";
import { nodeClock } from "../../src/env/node/clock.ts";
import { tlsStreams } from "../../src/env/node/streams-tls.ts";
import type { StreamListener } from "../../src/env/streams.ts";
import { SILENT } from "../../src/env/trace.ts";
import { GrpcChannel } from "../../src/grpc/channel.ts";
import { PREFACE } from "../../src/grpc/frames.ts";
import { GrpcServer } from "../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { CA, CLIENT, SERVER, UNTRUSTED } from "../support/tls.ts";
import { BYTES, ECHO } from "./echo.ts";

let server: GrpcServer;
let listener: StreamListener;
let mutualTls: StreamListener;

before(async () => {
  server = new GrpcServer({ trace: SILENT, clock: nodeClock });
  server.unary(ECHO, (request) => request);
  server.http1(({ path }) => ({ status: path === "/health" ? 200 : 404, body: `${path}\n` }));
  const address = { host: "127.0.0.1", port: 0 };
  const mutual = { ...SERVER, ca: CA, requireClientCert: true };
  listener = await tlsStreams(SERVER).listen(address, (stream) => server.accept(stream));
  mutualTls = await tlsStreams(mutual).listen(address, (stream) => server.accept(stream));
});

after(async () => {
  await listener.close();
  await mutualTls.close();
  await server.close(0);
});

/** Makes one call over a new connection. */
async function call(port: number, options: Parameters<typeof tlsStreams>[0]): Promise<string> {
  const channel = new GrpcChannel({
    network: tlsStreams(options),
    address: { host: "127.0.0.1", port },
    clock: nodeClock,
    prng: new Prng(1),
    scheme: "https",
  });
  try {
    return Buffer.from(await channel.callUnary(ECHO, Buffer.from("hello"))).toString();
  } finally {
    channel.close();
  }
}

const refused = (error: unknown): boolean => {
  assert.ok(error instanceof GrpcError);
  assert.deepEqual([error.code, error.reached], [StatusCode.UNAVAILABLE, false]);
  return true;
};

describe("a gRPC channel over TLS", () => {
  it("calls a server whose certificate is signed by its CA", async () => {
    assert.equal(await call(listener.address.port, { ca: CA }), "hello");
    assert.equal(await call(mutualTls.address.port, { ca: CA, ...CLIENT }), "hello");
  });

  it("does not call a server that it cannot trust", async () => {
    await assert.rejects(call(listener.address.port, {}), (error) => {
      assert.match(String(error), /unable to verify/);
      return refused(error);
    });
  });

  it("still names the cause while it backs off", async (context) => {
    const channel = new GrpcChannel({
      network: tlsStreams({}),
      address: listener.address,
      clock: new ManualClock(),
      prng: new Prng(1),
      scheme: "https",
    });
    context.after(() => channel.close());
    await assert.rejects(channel.callUnary(ECHO, Buffer.from("hello")), /connection failed: unable to verify/);
    await assert.rejects(channel.callUnary(ECHO, Buffer.from("hello")), /\(unable to verify.*\); backing off/);
  });

  it("fails with reached=false if the server rejects its certificate", async () => {
    await assert.rejects(call(mutualTls.address.port, { ca: CA }), refused);
    await assert.rejects(call(mutualTls.address.port, { ca: CA, ...UNTRUSTED }), refused);
  });
});

describe("a TLS port's certificate options", () => {
  /** Starts a listener with `options` and returns a function that calls it with a certificate from the test CA. */
  const listenWith = async (
    context: TestContext,
    options: Parameters<typeof tlsStreams>[0],
  ): Promise<() => Promise<string>> => {
    const own = await tlsStreams(options).listen({ host: "127.0.0.1", port: 0 }, (stream) => server.accept(stream));
    context.after(() => own.close());
    return () => call(own.address.port, { ca: CA, ...CLIENT });
  };

  it("accept only client certificates with an allowed name", async (context) => {
    const mutual = { ...SERVER, ca: CA, requireClientCert: true };
    assert.equal(
      await (await listenWith(context, { ...mutual, allowedNames: ["x", "faultline test client"] }))(),
      "hello",
    );
    await assert.rejects(await listenWith(context, { ...mutual, allowedNames: ["x"] }), GrpcError);
    await assert.rejects(await listenWith(context, { ...mutual, allowedHosts: ["localhost"] }), GrpcError);
  });

  it("pick up a new certificate without a restart", async (context) => {
    let secrets = UNTRUSTED;
    const callPort = await listenWith(context, { ...UNTRUSTED, secrets: () => secrets });
    await assert.rejects(callPort, GrpcError);
    secrets = SERVER;
    assert.equal(await callPort(), "hello");
  });
});

describe("a TLS port", () => {
  it("serves HTTP/1.1", async () => {
    const text = await new Promise<string>((resolve, reject) => {
      const { port } = listener.address;
      const request = https.get({ host: "127.0.0.1", port, path: "/health", ca: CA, agent: false }, (response) => {
        response.setEncoding("utf8");
        let body = "";
        response.on("data", (part: string) => {
          body += part;
        });
        response.on("end", () => resolve(`${response.statusCode} ${body}`));
      });
      request.on("error", reject);
    });
    assert.equal(text, "200 /health\n");
  });

  it("detects the protocol from the first bytes, not from ALPN", async () => {
    const first = (ALPNProtocols: string[], text: Uint8Array | string): Promise<Buffer> =>
      new Promise((resolve, reject) => {
        const { port } = listener.address;
        const socket = tls.connect({ host: "127.0.0.1", port, ca: CA, ALPNProtocols });
        socket.on("error", reject);
        socket.on("data", (bytes) => {
          resolve(bytes);
          socket.destroy();
        });
        socket.write(text);
      });
    const get = "GET /health HTTP/1.1\r\nhost: a\r\n\r\n";
    assert.match((await first(["h2"], get)).toString(), /^HTTP\/1\.1 200 OK\r\n/);
    assert.match((await first([], get)).toString(), /^HTTP\/1\.1 200 OK\r\n/);
    const settings = await first(["http/1.1"], Buffer.concat([PREFACE, Buffer.from("000000040000000000", "hex")]));
    assert.equal(settings[3], 4, "a SETTINGS frame");
  });

  it("refuses a grpc-js client without the required client certificate", async () => {
    const client = new grpc.Client(`127.0.0.1:${mutualTls.address.port}`, grpc.credentials.createSsl(Buffer.from(CA)), {
      "grpc.ssl_target_name_override": "localhost",
    });
    const { encode, decode } = BYTES;
    const error = await new Promise<grpc.ServiceError | null>((resolve) => {
      client.makeUnaryRequest(ECHO.path, (m: Uint8Array) => Buffer.from(encode(m)), decode, Buffer.from("a"), resolve);
    });
    client.close();
    assert.equal(error?.code, StatusCode.UNAVAILABLE);
  });
});
