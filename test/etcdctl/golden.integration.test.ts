/** Golden tests: given the same responses of a fake member, etcdctl-ts prints what Go's etcdctl prints. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import {
  AlarmResponse,
  DeleteRangeResponse,
  MemberAddResponse,
  MemberListResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
  PutResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  StatusResponse,
  type TxnRequest,
  TxnResponse,
  type WatchRequest,
  WatchResponse,
} from "../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../src/proto/gen/mvccpb.ts";
import { Cluster, KV, Maintenance, Watch } from "../../src/proto/gen/rpc.ts";
import { type FakeMember, startMember } from "../client/member.ts";
import { type CaseOptions, compareWithGo, goEtcdctl, NO_GO_ETCDCTL } from "./go-etcdctl.ts";
import { answering, etcdctl } from "./world.ts";

/** The fake member's next response. */
let answer: unknown = null;
let members: unknown = null;
const seen: unknown[] = [];
let member: FakeMember;

before(async () => {
  member = await startMember((server) => {
    const reply = answering(seen, () => answer);
    server.unary(KV.Range, reply);
    server.unary(KV.Put, reply);
    server.unary(KV.DeleteRange, reply);
    server.unary(KV.Txn, reply);
    server.unary(Cluster.MemberList, () => members as MemberListResponse);
    server.unary(Cluster.MemberAdd, reply);
    server.unary(Cluster.MemberRemove, reply);
    server.unary(Cluster.MemberUpdate, reply);
    server.unary(Cluster.MemberPromote, reply);
    server.unary(Maintenance.Alarm, () => AlarmResponse.create());
    server.unary(Maintenance.MoveLeader, reply);
    server.unary(Maintenance.Status, reply);
    server.streaming(Watch.Watch, (stream) => {
      stream.receive({
        message(request) {
          seen.push(request);
          for (const response of answer as WatchResponse[]) stream.send(response);
        },
        ended: () => stream.end(),
        cancelled() {},
      });
    });
  });
});
after(() => member.close());

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const kv = (key: string, value = ""): KeyValue => KeyValue.create({ key: bytes(key), value: bytes(value) });
const range = (...pairs: [string, string?][]): RangeResponse =>
  RangeResponse.create({ kvs: pairs.map(([key, value]) => kv(key, value)), count: pairs.length });
const at = (key: string, value: string, createRevision: number, modRevision: number, version: number): KeyValue =>
  KeyValue.create({ key: bytes(key), value: bytes(value), createRevision, modRevision, version });

/** The IDs exceed the range of safe integers. */
const header = { clusterId: 11181292361725890910n, memberId: 4246855703801386168n, revision: 23, raftTerm: 2 };
const THREE_MEMBERS = [0x835a6a06930b139fn, 0xff288a3918f140b4n, 0xabcn].map((id, i) => ({
  id,
  name: `d${i + 1}`,
  peerUrls: [`http://127.0.0.1:${33801 + i}`],
  clientUrls: [`http://127.0.0.1:${33791 + i}`],
  isLearner: false,
}));

/** Runs both etcdctls against the response `given`, and asserts equal results. Returns etcdctl-ts's first request. */
async function compare(line: string, given: unknown, options: CaseOptions = {}): Promise<unknown> {
  answer = given;
  await compareWithGo(member.endpoint, seen, line, options);
  return seen[0];
}

test("simple output of get, put and del is what etcdctl prints", { skip: NO_GO_ETCDCTL }, async () => {
  await compare("get foo", range());
  await compare("put foo bar", PutResponse.create());
  await compare("put --prev-kv foo bar3", PutResponse.create({ prevKv: kv("foo", "bar2") }));
  await compare("put stdinkey", PutResponse.create(), { stdin: "from stdin\n" });
  await compare("put --ignore-value foo", PutResponse.create());
  await compare("get foo", range(["foo", "bar5"]));
  await compare("get foo --print-value-only", range(["foo", "bar5"]));
  await compare("get foo --hex", range(["foo", "bar5"]));
  await compare("get foo --prefix", range(["foo", "bar5"], ["foo1", "v1b"], ["foo2", "v2"]));
  await compare("get foo --prefix --order=DESCEND", range(["foo2", "v2"], ["foo1", "v1b"], ["foo", "bar5"]));
  await compare("get foo --prefix --keys-only", range(["foo"], ["foo1"], ["foo2"]));
  await compare("get foo --rev=2", range(["foo", "bar"]));
  await compare("del foo1", DeleteRangeResponse.create({ deleted: 1 }));
  await compare("del nothere", DeleteRangeResponse.create());
  await compare(
    "del --prefix --prev-kv foo",
    DeleteRangeResponse.create({
      deleted: 2,
      prevKvs: [kv("foo", "bar5"), kv("foo2", "v2")],
    }),
  );
});

test("JSON output is byte for byte what etcdctl prints", { skip: NO_GO_ETCDCTL }, async () => {
  const foo = at("foo", "bar", 2, 9, 5);
  const found = RangeResponse.create({ header, kvs: [foo], count: 1 });
  await compare("get foo -w json", RangeResponse.create({ header }));
  await compare("put foo bar2 -w json", PutResponse.create({ header }));
  await compare("put --prev-kv foo bar4 -w json", PutResponse.create({ header, prevKv: foo }));
  await compare("get foo -w json", found);
  await compare("get foo --prefix --limit=2 -w json", {
    ...found,
    kvs: [foo, at("foo1", "v", 4, 5, 2)],
    more: true,
    count: 3,
  });
  await compare("get foo --prefix --keys-only -w json", { ...found, kvs: [at("foo", "", 2, 9, 5)] });
  await compare("del nothere -w json", DeleteRangeResponse.create({ header }));
  await compare("del stdinkey --prev-kv -w json", DeleteRangeResponse.create({ header, deleted: 1, prevKvs: [foo] }));
  await compare(
    "member update b4dc2c6df9e7875d --peer-urls=http://127.0.0.1:33804 -w json",
    MemberUpdateResponse.create({ header, members: THREE_MEMBERS }),
  );
  await compare(
    "member remove b3bb2cd3d5a0f498 -w json",
    MemberRemoveResponse.create({ header, members: THREE_MEMBERS }),
  );
  const inner = ResponseHeader.create({ revision: 23 });
  const put = { response: { kind: "responsePut", value: PutResponse.create({ header: inner }) } } as const;
  const get = { response: { kind: "responseRange", value: { ...found, header: inner } } } as const;
  await compare("txn -w json", TxnResponse.create({ header, succeeded: true, responses: [put, get] }), {
    stdin: 'value("k1") = "a"\n\nput k1 c\nget k1\n\nget k1\n\n',
  });
  await compare("txn -w json", TxnResponse.create({ header, responses: [get, put] }), {
    stdin: 'version("k1") = "77"\n\nput k1 c\n\nget k1\nput f 1\n\n',
  });
});

test("client-side errors have etcdctl's messages and exit codes", { skip: NO_GO_ETCDCTL }, async () => {
  // etcdctl-ts sends no request for these.
  assert.equal(await compare("put --ignore-value foo xyz", null, { exit: 128 }), undefined);
  assert.equal(await compare("put foo bar --lease=zz", null, { exit: 128 }), undefined);
  assert.equal(await compare("put", null, { exit: 128 }), undefined);
  assert.equal(await compare("get foo -w table", range(), { exit: 4 }), undefined);
  assert.equal(await compare("get foo --sort-by=BOGUS", null, { exit: 4 }), undefined);
  assert.equal(await compare("get foo --prefix --from-key", null, { exit: 128 }), undefined);
  assert.equal(await compare("get foo --consistency=x", null, { exit: 4 }), undefined);
  assert.equal(
    await compare("txn -w json", null, { exit: 3, stdin: 'create("k1") > "0"\n\nput r2 "x"\nget r2\n\n' }),
    undefined,
  );
  assert.equal(await compare("txn", null, { exit: 3, stdin: 'bogus("k1") = "1"\n\n' }), undefined);
  assert.equal(
    await compare("txn --interactive", null, { exit: 3, stdin: 'value("k1") = "a"\n\nput r3 "z"\n\n' }),
    undefined,
  );
  assert.equal(await compare("watch", null, { exit: 128 }), undefined);
  assert.equal(await compare("member remove zz", null, { exit: 128 }), undefined);
  assert.equal(await compare("member add n2", null, { exit: 128 }), undefined);
  assert.equal(await compare("member add n2 --peer-urls=bogus", null, { exit: 1 }), undefined);
});

test("a server error is printed with its text and exit code 1", { skip: NO_GO_ETCDCTL }, async () => {
  await compare("put --ignore-value nokey", new GrpcError(StatusCode.INVALID_ARGUMENT, "etcdserver: key not found"), {
    exit: 1,
  });
  await compare(
    "put foo bar --lease=7587869a3a5a0001",
    new GrpcError(StatusCode.NOT_FOUND, "etcdserver: requested lease not found"),
    { exit: 1 },
  );
  await compare("put '' v", new GrpcError(StatusCode.INVALID_ARGUMENT, "etcdserver: key is not provided"), { exit: 1 });
  await compare(
    "get foo --rev=99999",
    new GrpcError(StatusCode.OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision"),
    { exit: 1 },
  );
  await compare("txn", new GrpcError(StatusCode.INVALID_ARGUMENT, "etcdserver: duplicate key given in txn request"), {
    exit: 1,
    stdin: "\n\nput d1 1\nput d1 2\n\n",
  });
  await compare("member remove 1234", new GrpcError(StatusCode.NOT_FOUND, "etcdserver: member not found"), { exit: 1 });
  await compare("member promote 1234", new GrpcError(StatusCode.NOT_FOUND, "etcdserver: member not found"), {
    exit: 1,
  });
  await compare(
    "member add n2 --peer-urls=http://127.0.0.1:33800",
    new GrpcError(StatusCode.FAILED_PRECONDITION, "etcdserver: Peer URLs already exists"),
    { exit: 1 },
  );
  await compare(
    "member update 1234 --peer-urls=http://127.0.0.1:33999",
    new GrpcError(StatusCode.NOT_FOUND, "etcdserver: member not found"),
    { exit: 1 },
  );
});

test("unknown flags and commands exit with 1 and are named in the error", { skip: NO_GO_ETCDCTL }, async () => {
  for (const args of [["bogus"], ["get", "foo", "--bogus"]]) {
    const { exit, stderr } = await goEtcdctl(member.endpoint, args);
    const result = await etcdctl(member.endpoint, args);
    assert.equal(result.exit, exit);
    assert.equal(result.stderr.split("\n")[0], stderr.split("\n")[0]);
  }
});

test("txn reads compares and operations as etcdctl does", { skip: NO_GO_ETCDCTL }, async () => {
  const succeeded = TxnResponse.create({
    succeeded: true,
    responses: [
      { response: { kind: "responsePut", value: PutResponse.create() } },
      { response: { kind: "responseRange", value: range(["k1", "a"]) } },
      { response: { kind: "responseDeleteRange", value: DeleteRangeResponse.create({ deleted: 1 }) } },
    ],
  });
  const request = (await compare("txn", succeeded, {
    stdin: 'value("k1") = "a"\nversion("k2") > "0"\n\nput r1 "succ"\nget k1\ndel k3\n\nput r1 "fail"\n\n',
  })) as TxnRequest;
  assert.deepEqual(
    request.compare.map((compare) => [compare.target, compare.result, compare.targetUnion]),
    [
      [3, 0, { kind: "value", value: bytes("a") }],
      [0, 1, { kind: "version", value: 0 }],
    ],
  );
  assert.deepEqual(
    request.success.map(({ request: operation }) => operation?.kind),
    ["requestPut", "requestRange", "requestDeleteRange"],
  );
  assert.equal(request.failure.length, 1);
  await compare(
    "txn",
    TxnResponse.create({
      responses: ["k1,a", "k2,b"].map((pair) => ({
        response: { kind: "responseRange", value: range(pair.split(",") as [string, string]) },
      })),
    }),
    { stdin: 'mod("k1") = "1"\n\nput r1 "succ"\n\nget k1\nget k2\n\n' },
  );
  await compare(
    "txn -i",
    TxnResponse.create({
      succeeded: true,
      responses: [{ response: { kind: "responsePut", value: PutResponse.create() } }],
    }),
    { stdin: 'value("k1") = "c"\n\nput k1 d\n\n\n' },
  );
});

test("flags become the request etcdctl sends", async () => {
  const ask = async (...args: string[]): Promise<RangeRequest> => {
    answer = range();
    seen.length = 0;
    assert.equal((await etcdctl(member.endpoint, args)).exit, 0, args.join(" "));
    return seen[0] as RangeRequest;
  };
  const create = RangeRequest.create;
  assert.deepEqual(
    await ask("get", "a", "b", "--limit=2", "--rev", "7"),
    create({ key: bytes("a"), rangeEnd: bytes("b"), limit: 2, revision: 7 }),
  );
  assert.deepEqual(await ask("get", "--prefix", "a"), create({ key: bytes("a"), rangeEnd: bytes("b") }));
  assert.deepEqual(await ask("get", "", "--prefix=true"), create({ key: bytes("\0"), rangeEnd: bytes("\0") }));
  assert.deepEqual(
    await ask("get", "x", "--from-key", "--prefix=false"),
    create({ key: bytes("x"), rangeEnd: bytes("\0") }),
  );
  assert.deepEqual(
    await ask("get", "x", "--consistency=s", "--keys-only"),
    create({ key: bytes("x"), serializable: true, keysOnly: true }),
  );
  assert.deepEqual(
    await ask("get", "x", "--order=descend", "--sort-by=modify"),
    create({ key: bytes("x"), sortOrder: 2, sortTarget: 3 }),
  );
  assert.deepEqual(await ask("--hex", "get", "x"), create({ key: bytes("x") }));
});

test("member list and endpoint health are what etcdctl prints", { skip: NO_GO_ETCDCTL }, async () => {
  for (const listed of [THREE_MEMBERS.slice(0, 1), THREE_MEMBERS]) {
    members = MemberListResponse.create({ header, members: listed });
    for (const format of ["simple", "json", "table"]) await compare(`member list -w ${format}`, null);
  }
  await compare("endpoint health", range());
  const json = await etcdctl(member.endpoint, ["endpoint", "health", "-w", "json"]);
  assert.match(json.stdout, /^\[\{"endpoint":"[^"]+","health":true,"took":"[^"]+"\}\]\n$/);
});

test("membership changes print what etcdctl prints, with padded IDs", { skip: NO_GO_ETCDCTL }, async () => {
  const urls = ["http://127.0.0.1:33804"];
  const d4 = { id: 0xb4dc2c6df9e7875dn, name: "", peerUrls: urls, clientUrls: [], isLearner: true };
  const four = THREE_MEMBERS.toSpliced(2, 0, d4);
  members = MemberListResponse.create({ header, members: four });
  const added = MemberAddResponse.create({ header, member: d4, members: four });
  assert.deepEqual(await compare("member add d4 --peer-urls=http://127.0.0.1:33804 --learner", added), {
    peerUrls: urls,
    isLearner: true,
  });
  assert.deepEqual(await compare("member promote b4dc2c6df9e7875d", MemberPromoteResponse.create({ header })), {
    id: d4.id,
  });
  const moved = { id: d4.id, peerUrls: ["http://127.0.0.1:33814"] };
  assert.deepEqual(
    await compare(
      "member update b4dc2c6df9e7875d --peer-urls=http://127.0.0.1:33814",
      MemberUpdateResponse.create({ header }),
    ),
    moved,
  );
  assert.deepEqual(await compare("member remove b4dc2c6df9e7875d", MemberRemoveResponse.create({ header })), {
    id: d4.id,
  });
  const short = MemberAddResponse.create({
    header: { ...header, clusterId: 0x43a92949fa1eac2n },
    member: d4,
    members: four,
  });
  await compare("member add d4 --peer-urls=http://127.0.0.1:33804", short);
});

test("move-leader sends to the leader's endpoint, and fails if none is the leader", {
  skip: NO_GO_ETCDCTL,
}, async () => {
  const line = "move-leader ff288a3918f140b4";
  await compare(line, StatusResponse.create({ header, leader: 0xff288a3918f140b4n }), { exit: 128 });
  await compare(line, StatusResponse.create({ header, leader: header.memberId }));
  for (const args of [[], ["zz"], ["11111111111111111"]])
    assert.equal((await etcdctl(member.endpoint, ["move-leader", ...args])).exit, 128);
});

test("watch prints events and exits with 5 when the server cancels", { skip: NO_GO_ETCDCTL }, async () => {
  const events = [
    { type: 0, kv: at("w1", "1", 21, 21, 1), prevKv: null },
    { type: 0, kv: at("w1", "2", 21, 22, 2), prevKv: null },
    { type: 1, kv: at("w1", "", 0, 23, 0), prevKv: null },
  ] as const;
  const created = WatchResponse.create({ header, watchId: 1n, created: true });
  const delivered = WatchResponse.create({ header, watchId: 1n, events });
  const compacted = WatchResponse.create({ header, watchId: 1n, canceled: true, compactRevision: 6 });
  await compare("watch foo --rev=2", [created, compacted], { exit: 5 });
  await compare("watch foo --rev=2 -w json", [created, compacted], { exit: 5 });
  const request = seen[0] as WatchRequest;
  assert.equal(request.requestUnion?.kind === "createRequest" && request.requestUnion.value.startRevision, 2);
  for (const format of ["simple", "json"])
    await compare(`watch w1 --rev=21 -w ${format}`, [created, delivered, compacted], { exit: 5 });
});

test("a flag given by the environment and the command line is refused", async () => {
  const result = await etcdctl(member.endpoint, ["get", "x", "--endpoints", member.endpoint]);
  assert.equal(result.exit, 1);
  assert.match(result.stderr, /conflicting environment variable "ETCDCTL_ENDPOINTS" is shadowed/);
  answer = range(["k", "v"]);
  const json = await etcdctl(member.endpoint, ["get", "k"], "", { ETCDCTL_WRITE_OUT: "json" });
  assert.match(json.stdout, /^\{"kvs"/);
});

test("an unreachable endpoint gives exit code 1 within the command timeout", async () => {
  const result = await etcdctl("127.0.0.1:1", ["get", "x", "--command-timeout=300ms"]);
  assert.equal(result.exit, 1);
  assert.match(result.stderr, /^Error: /);
  const health = await etcdctl("127.0.0.1:1", ["endpoint", "health", "--command-timeout=200ms"]);
  assert.equal(health.exit, 1);
  assert.match(
    health.stderr,
    /127\.0\.0\.1:1 is unhealthy: failed to commit proposal: .*\nError: unhealthy cluster\n$/,
  );
});

test("txn exits at the first invalid line even if stdin stays open", async () => {
  const main = fileURLToPath(new URL("../../src/etcdctl/main.js", import.meta.url));
  const child = spawn(process.execPath, [main, "txn"], { stdio: ["pipe", "ignore", "pipe"] });
  let stderr = "";
  child.stderr.on("data", (bytes) => {
    stderr += String(bytes);
  });
  child.stdin.write('bogus("k") = "1"\n');
  const [code] = await once(child, "close");
  assert.equal(code, 3);
  assert.equal(stderr, 'Error: malformed comparison: bogus("k") = "1" (unknown target bogus)\n');
});

test("help goes to standard output with exit code 0", async () => {
  for (const args of [[], ["--help"], ["get", "--help"], ["member"]]) {
    const { exit, stdout, stderr } = await etcdctl(member.endpoint, args);
    assert.deepEqual([exit, stderr], [0, ""], args.join(" "));
    assert.match(stdout, /^Usage: etcdctl/, args.join(" "));
  }
});

test("version prints the etcd release it behaves like", async () => {
  const result = await etcdctl(member.endpoint, ["version"]);
  assert.match(result.stdout, /^etcdctl version: \d+\.\d+\.\d+\nAPI version: \d+\.\d+\n$/);
});
