/** A listener that is dead, silent or broken never passes for one that refuses a caller. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createSecureServer } from "node:http2";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import type { TLSSocket } from "node:tls";
import { ClusterKeys } from "../../../src/harness/cluster/keys.ts";
import { GRPC, HTTP } from "../../../src/harness/conformance/admission.ts";
import { selectRows } from "../../../src/harness/conformance/catalogue.ts";
import { runRows } from "../../../src/harness/conformance/runner.ts";
import { Scope } from "../../../src/harness/conformance/scope.ts";
import { Store } from "../../../src/harness/conformance/store.ts";

const keys = new ClusterKeys(["tls", "mutualTls"], []);

async function listen(t: TestContext, server: Server): Promise<string> {
  server.on("connection", (socket: Socket) => t.after(() => socket.destroy()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Answers each gRPC call with an empty message, or with UNAUTHENTICATED. */
function grpcServer(admits: (socket: TLSSocket) => boolean): Server {
  const { cert, key } = keys.server;
  const server = createSecureServer({
    cert,
    key,
    ca: keys.authority.cert,
    requestCert: true,
    rejectUnauthorized: false,
  });
  return server.on("stream", (stream) => {
    stream.on("error", () => {});
    if (!admits(stream.session?.socket as TLSSocket))
      return stream.respond({ "content-type": "application/grpc", "grpc-status": "16" }, { endStream: true });
    stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" })).end(Buffer.alloc(5));
  });
}

async function resultOn(t: TestContext, server: Server, id = "tls.expired"): Promise<string> {
  const store = new Store({ channels: [], scope: new Scope("/own/"), isDisposable: true, timeoutMs: 30_000 });
  const secured = { keys, endpoints: [await listen(t, server)], httpEndpoints: [] };
  const context = { store, secured, loadMs: 0, outage: null, signal: t.signal };
  const [observation] = (await runRows(selectRows({ only: [id] }), context)).values();
  return `${observation?.status}: ${observation?.detail}`;
}

test("neither silence nor a closed port is a refusal", async (t) => {
  const server = createServer((socket) => socket.on("error", () => {}));
  const endpoint = await listen(t, server);
  for (const protocol of [GRPC, HTTP]) assert.equal((await protocol.attempt(endpoint, {}, 50)).outcome, "unknown");
  server.close();
  for (const protocol of [GRPC, HTTP])
    assert.deepEqual(await protocol.attempt(endpoint, {}, 30_000), { outcome: "unknown", text: "ECONNREFUSED" });
});

test("a refusal counts only between two admissions of a valid certificate", async (t) => {
  assert.match(
    await resultOn(
      t,
      grpcServer(({ authorized }) => authorized),
    ),
    /^supported/,
  );
  const notServed = /^not-tested: KV.Range: .*\bvalid\b/;
  assert.match(
    await resultOn(
      t,
      createServer((socket) => socket.destroy()),
    ),
    notServed,
  );
  let works = true;
  const brittle = grpcServer(({ authorized }) => {
    works &&= authorized;
    return works;
  });
  assert.match(await resultOn(t, brittle), notServed);
});

test("a hole in one version of TLS, or in one step of the verification, makes a row wrong", async (t) => {
  const onlyNew = grpcServer((socket) => socket.authorized || socket.getProtocol() === "TLSv1.2");
  assert.match(await resultOn(t, onlyNew), /^wrong: KV.Range: .* expired .* TLSv1.2/);
  const withoutList = grpcServer(({ authorized }) => authorized);
  assert.match(await resultOn(t, withoutList, "tls.revoked"), /^wrong: .* revoked /);
  const early = grpcServer((socket) => socket.authorized || String(socket.authorizationError) === "CERT_NOT_YET_VALID");
  assert.match(await resultOn(t, early), /^wrong: .* not valid yet/);
});
