/** Endpoints, balancing and retries of the client, against fake members. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseEndpoint, withDefaultScheme } from "../../src/client/endpoints.ts";
import { EndpointError, isRetriable } from "../../src/client/errors.ts";
import { compare } from "../../src/client/txn.ts";
import { nodeClock } from "../../src/env/node/clock.ts";
import { nodeStreams } from "../../src/env/node/streams.ts";
import { SILENT } from "../../src/env/trace.ts";
import { GrpcServer } from "../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  MemberListResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  StatusResponse,
  TxnResponse,
} from "../../src/proto/gen/etcdserverpb.ts";
import { Auth, Cluster, KV, Maintenance } from "../../src/proto/gen/rpc.ts";
import { temporaryFolder } from "../support/resources.ts";
import { clientOf, startMember } from "./member.ts";

test("endpoints are parsed with and without scheme and port", () => {
  const read = (text: string): unknown[] => {
    const { address, secure } = parseEndpoint(text);
    return [address.host, address.port, secure];
  };
  assert.deepEqual(read("127.0.0.1:23790"), ["127.0.0.1", 23790, false]);
  assert.deepEqual(read("http://localhost:80"), ["localhost", 80, false]);
  // etcd's documentation writes endpoints in the following forms, and its client accepts them.
  assert.deepEqual(read(":2379"), ["127.0.0.1", 2379, false]);
  assert.deepEqual(read("http://:22379"), ["127.0.0.1", 22379, false]);
  assert.deepEqual(read("https://etcd.example:443/"), ["etcd.example", 443, true]);
  assert.deepEqual(read("etcd"), ["etcd", 2379, false]);
  assert.deepEqual(read("http://[::1]:2380"), ["::1", 2380, false]);
  assert.deepEqual(read("http://[::1]"), ["::1", 2379, false]);
  for (const bad of ["", "ftp://x:1", "http://", "a:b:c"]) assert.throws(() => parseEndpoint(bad), EndpointError, bad);
});

test("an endpoint may be a Unix socket, whose name is its host", () => {
  const read = (text: string): unknown[] => {
    const { address, secure } = parseEndpoint(text);
    return [address.path, address.host, address.port, secure];
  };
  assert.deepEqual(read("unix:///run/etcd.sock"), ["/run/etcd.sock", "etcd.sock", 0, false]);
  assert.deepEqual(read("unixs://localhost:2379"), ["localhost:2379", "localhost", 2379, true]);
  assert.deepEqual(read(withDefaultScheme("unix:run/é", "https")), ["run/é", "localhost", 0, true]);
  assert.deepEqual(read("unix:2379"), [undefined, "unix", 2379, false]);
  assert.throws(() => parseEndpoint("unix://"), EndpointError);
});

test("a client reaches a member over a Unix socket", async (t) => {
  const folder = temporaryFolder();
  const path = join(folder, "etcd.sock");
  const server = new GrpcServer({ trace: SILENT, clock: nodeClock });
  server.unary(KV.Range, () => RangeResponse.create({ count: 7 }));
  const listener = await nodeStreams.listen({ host: "", port: 0, path }, (stream) => server.accept(stream));
  const client = clientOf([`unix://${path}`]);
  t.after(async () => {
    client.close();
    await Promise.all([listener.close(), server.close(0)]);
    rmSync(folder, { recursive: true });
  });
  assert.equal((await client.kv.range({ key: "k" })).count, 7);
});

test("a client needs an endpoint, and a pinned one exactly one", () => {
  assert.throws(() => clientOf([]), EndpointError);
  assert.throws(() => clientOf(["a:1", "b:1"], { pinned: true }), EndpointError);
});

test("only UNAVAILABLE is retried, and a write only if it reached no member", () => {
  const unavailable = (reached: boolean): GrpcError => new GrpcError(StatusCode.UNAVAILABLE, "x", reached);
  assert.equal(isRetriable(unavailable(true), "read"), true);
  assert.equal(isRetriable(unavailable(false), "read"), true);
  assert.equal(isRetriable(unavailable(true), "write"), false);
  assert.equal(isRetriable(unavailable(false), "write"), true);
  for (const code of [StatusCode.DEADLINE_EXCEEDED, StatusCode.OUT_OF_RANGE, StatusCode.UNKNOWN, StatusCode.CANCELLED])
    for (const effect of ["read", "write"] as const)
      assert.equal(isRetriable(new GrpcError(code, "x", false), effect), false);
});

test("compare builds etcd's Compare message", () => {
  const key = Uint8Array.of(1);
  const end = Uint8Array.of(2);
  assert.deepEqual(
    compare(key, { lease: 7n }, "<", end),
    Compare.create({
      key,
      rangeEnd: end,
      target: CompareTarget.LEASE,
      result: CompareResult.LESS,
      targetUnion: { kind: "lease", value: 7n },
    }),
  );
});

test("calls are spread round-robin, and skip a member that is down", async () => {
  const counts = [0, 0];
  const members = await Promise.all(
    counts.map((_, i) =>
      startMember((server) =>
        server.unary(KV.Range, () => {
          counts[i] = (counts[i] as number) + 1;
          return RangeResponse.create();
        }),
      ),
    ),
  );
  const client = clientOf(members.map((member) => member.endpoint));
  try {
    for (let i = 0; i < 10; i++) await client.kv.range({});
    assert.deepEqual(counts, [5, 5]);
    await members[0]?.stop();
    for (let i = 0; i < 10; i++) await client.kv.range({});
    assert.deepEqual(counts, [5, 15]);
  } finally {
    client.close();
    await Promise.all(members.map((member) => member.close()));
  }
});

test("a failed read is retried on another member, a failed write is not", async () => {
  let calls = 0;
  const fail = (): never => {
    calls++;
    throw new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: leader changed");
  };
  const bad = await startMember((server) => {
    server.unary(KV.Range, fail);
    server.unary(KV.Put, fail);
    server.unary(KV.Txn, fail);
  });
  const good = await startMember((server) => {
    server.unary(KV.Range, () => RangeResponse.create({ count: 1 }));
    server.unary(KV.Put, () => PutResponse.create());
    server.unary(KV.Txn, () => TxnResponse.create({ succeeded: true }));
  });
  try {
    const outcomes: string[] = [];
    for (const call of ["range", "put", "txn", "reading txn"]) {
      // A new client has no failed endpoints, so its two calls reach both members.
      const client = clientOf([bad.endpoint, good.endpoint]);
      const read = [{ request: { kind: "requestRange" as const, value: RangeRequest.create() } }];
      const write = [{ request: { kind: "requestPut" as const, value: PutRequest.create() } }];
      const once = (): Promise<unknown> => {
        if (call === "range") return client.kv.range({});
        if (call === "put") return client.kv.put({});
        return client.kv.txn({ success: call === "txn" ? write : read });
      };
      const results = await Promise.allSettled([once(), once()]);
      outcomes.push(`${call}: ${results.filter((result) => result.status === "rejected").length} failed`);
      client.close();
    }
    assert.deepEqual(outcomes, ["range: 0 failed", "put: 1 failed", "txn: 1 failed", "reading txn: 0 failed"]);
    assert.equal(calls, 4);
  } finally {
    await Promise.all([bad.close(), good.close()]);
  }
});

test("an old auth revision causes a new login with a JWT, but with a simple token only if it persists", async () => {
  const state = { token: "", rejections: 0, logins: 0 };
  const member = await startMember((server) => {
    server.unary(Auth.Authenticate, () => {
      state.logins++;
      return { header: null, token: state.token };
    });
    server.unary(KV.Put, () => {
      if (state.rejections-- > 0)
        throw new GrpcError(StatusCode.INVALID_ARGUMENT, "etcdserver: revision of auth store is old");
      return PutResponse.create();
    });
  });
  const loginsAfter = async (token: string, rejections: number): Promise<number> => {
    Object.assign(state, { token, rejections, logins: 0 });
    const client = clientOf([member.endpoint], { user: { username: "user", password: "password" } });
    await client.kv.put({}).finally(() => client.close());
    return state.logins;
  };
  try {
    assert.equal(await loginsAfter("header.claims.signature", 1), 2);
    assert.equal(await loginsAfter("letters.12", 2), 1);
    assert.equal(await loginsAfter("letters.12", 3), 2);
  } finally {
    await member.close();
  }
});

test("an old auth revision is retried without credentials, but not with a fixed token", async () => {
  let rejections = 2;
  const member = await startMember((server) =>
    server.unary(KV.Put, () => {
      if (rejections-- > 0)
        throw new GrpcError(StatusCode.INVALID_ARGUMENT, "etcdserver: revision of auth store is old");
      return PutResponse.create();
    }),
  );
  const client = clientOf([member.endpoint]);
  const signed = clientOf([member.endpoint], { user: { token: "a-stale-token" } });
  try {
    await client.kv.put({});
    rejections = 1;
    await assert.rejects(signed.kv.put({}), /revision of auth store is old/);
  } finally {
    client.close();
    signed.close();
    await member.close();
  }
});

test("a pinned client makes one attempt and reports whether it reached the member", async () => {
  const member = await startMember((server) => server.unary(KV.Put, () => PutResponse.create()));
  const client = clientOf([member.endpoint], { pinned: true });
  try {
    await client.kv.put({});
    await member.stop();
    await assert.rejects(
      client.kv.put({}),
      (error) => error instanceof GrpcError && error.code === StatusCode.UNAVAILABLE,
    );
    const gone = clientOf([member.endpoint], { pinned: true });
    await assert.rejects(gone.kv.put({}), (error) => error instanceof GrpcError && !error.reached);
    gone.close();
  } finally {
    client.close();
    await member.close();
  }
});

test("a loop on a pinned client's failing calls does not block the event loop", async (t) => {
  const member = await startMember(() => undefined);
  await member.close();
  const client = clientOf([member.endpoint], { pinned: true });
  t.after(() => client.close());
  for (let call = 0; call < 20; call++) {
    let hasYielded = false;
    setImmediate(() => {
      hasYielded = true;
    });
    // Two calls, because the first one's timer may fire before the immediate.
    await assert.rejects(client.kv.put({}), GrpcError);
    await assert.rejects(client.kv.put({}), GrpcError);
    assert.ok(hasYielded, `call ${call}`);
  }
});

test("a member that comes back is used again", async () => {
  const setUp = (server: Parameters<Parameters<typeof startMember>[0]>[0]): void =>
    server.unary(KV.Put, () => PutResponse.create());
  const first = await startMember(setUp);
  const client = clientOf([first.endpoint], { timeoutMs: 10_000 });
  try {
    await client.kv.put({});
    await first.close();
    const second = await startMember(setUp, first.port);
    // The member has no Range handler, so once this call has failed the client has reconnected.
    await client.kv.range({}).catch(() => {});
    await client.kv.put({});
    await second.close();
  } finally {
    client.close();
  }
});

test("a call without a response fails at its deadline", async () => {
  const member = await startMember((server) => server.unary(KV.Range, () => new Promise<never>(() => {})));
  const client = clientOf([member.endpoint], { timeoutMs: 60 });
  try {
    const late = (error: unknown): boolean => error instanceof GrpcError && error.code === StatusCode.DEADLINE_EXCEEDED;
    await assert.rejects(client.kv.range({}), late);
    await assert.rejects(client.kv.range({}, { timeoutMs: 30 }), late);
  } finally {
    client.close();
    await member.close();
  }
});

test("memberList is linearizable by default, and status returns the member's response", async () => {
  let linearizable = false;
  const member = await startMember((server) => {
    server.unary(Cluster.MemberList, (request) => {
      linearizable = request.linearizable;
      return MemberListResponse.create();
    });
    server.unary(Maintenance.Status, () => StatusResponse.create({ version: "3.7.1" }));
  });
  const client = clientOf([member.endpoint]);
  try {
    await client.cluster.memberList();
    assert.equal(linearizable, true);
    await client.cluster.memberList({ linearizable: false });
    assert.equal(linearizable, false);
    assert.equal((await client.maintenance.status()).version, "3.7.1");
  } finally {
    client.close();
    await member.close();
  }
});

test("closing a client fails calls in flight and later calls", async () => {
  const member = await startMember((server) => server.unary(KV.Range, () => new Promise<never>(() => {})));
  const client = clientOf([member.endpoint]);
  const inFlight = client.kv.range({});
  client.close();
  await assert.rejects(inFlight, GrpcError);
  await assert.rejects(client.kv.range({}), GrpcError);
  await member.close();
});
