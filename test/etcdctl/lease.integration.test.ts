/** Golden tests of the lease commands: etcdctl-ts and Go's etcdctl against a fake member. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import {
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  type PutRequest,
  PutResponse,
  type ResponseHeader,
} from "../../src/proto/gen/etcdserverpb.ts";
import { KV, Lease } from "../../src/proto/gen/rpc.ts";
import { type FakeMember, startMember } from "../client/member.ts";
import { type CaseOptions, compareWithGo, NO_GO_ETCDCTL } from "./go-etcdctl.ts";
import { answering, etcdctl } from "./world.ts";

/** The fake member's next response. */
let answer: unknown = null;
const seen: unknown[] = [];
let member: FakeMember;

before(async () => {
  member = await startMember((server) => {
    const reply = answering(seen, () => answer);
    server.unary(KV.Put, reply);
    server.unary(Lease.LeaseGrant, reply);
    server.unary(Lease.LeaseRevoke, reply);
    server.unary(Lease.LeaseTimeToLive, reply);
    server.unary(Lease.LeaseLeases, reply);
    server.streaming(Lease.LeaseKeepAlive, (stream) => {
      stream.receive({
        message(request) {
          seen.push(request);
          if (answer instanceof GrpcError) stream.end(answer);
          else stream.send(answer as LeaseKeepAliveResponse);
        },
        ended: () => stream.end(),
        cancelled() {},
      });
    });
  });
});
after(() => member.close());

/** Runs both etcdctls against the response `given`, and asserts equal results. Returns etcdctl-ts's first request. */
async function compare(line: string, given: unknown, options: CaseOptions = {}): Promise<unknown> {
  answer = given;
  await compareWithGo(member.endpoint, seen, line, options);
  return seen[0];
}

const LEASE = 0x54b8a202ddbdd837n;
const lk1 = new TextEncoder().encode("lk1");
const at = (revision: number): ResponseHeader => ({
  clusterId: 11181292361725890910n,
  memberId: 4246855703801386168n,
  revision,
  raftTerm: 2,
});

test("grant, revoke, timetolive and list are what etcdctl prints", { skip: NO_GO_ETCDCTL }, async () => {
  const timeLeft = LeaseTimeToLiveResponse.create;
  const ids = [0x54b8a202ddbdd83dn, 0x54b8a202ddbdd83fn, LEASE, 0x54b8a202ddbdd839n, 0x54b8a202ddbdd83bn];
  const listed = LeaseLeasesResponse.create({ header: at(19), leases: ids.map((id) => ({ id })) });
  await compare("lease grant 600", LeaseGrantResponse.create({ id: LEASE, ttl: 600 }));
  await compare("lease grant 601 -w json", LeaseGrantResponse.create({ header: at(18), id: LEASE + 2n, ttl: 601 }));
  await compare("lease grant 1", LeaseGrantResponse.create({ id: LEASE + 6n, ttl: 2 }));
  await compare("lease grant 0", LeaseGrantResponse.create({ id: LEASE + 8n, ttl: 2 }));
  await compare("lease timetolive 54b8a202ddbdd837", timeLeft({ id: LEASE, ttl: 599, grantedTtl: 600 }));
  await compare(
    "lease timetolive 54b8a202ddbdd837 --keys",
    timeLeft({ id: LEASE, ttl: 599, grantedTtl: 600, keys: [lk1] }),
  );
  await compare(
    "lease timetolive 54b8a202ddbdd837 --keys -w json",
    timeLeft({ header: at(19), id: LEASE, ttl: 598, grantedTtl: 600, keys: [lk1] }),
  );
  await compare("lease list", listed);
  await compare("lease list -w json", listed);
  await compare("lease revoke 54b8a202ddbdd837", LeaseRevokeResponse.create());
  await compare("lease timetolive 54b8a202ddbdd837", timeLeft({ id: LEASE, ttl: -1 }));
  await compare("lease timetolive 54b8a202ddbdd837 -w json", timeLeft({ header: at(20), id: LEASE, ttl: -1 }));
  const put = (await compare("put lk1 v --lease=54b8a202ddbdd837", PutResponse.create())) as PutRequest;
  assert.equal(put.lease, LEASE);
});

test("keep-alive prints each renewal, and that the lease is gone", { skip: NO_GO_ETCDCTL }, async () => {
  const renewed = LeaseKeepAliveResponse.create({ header: at(19), id: LEASE, ttl: 600 });
  await compare("lease keep-alive --once 54b8a202ddbdd837", renewed);
  await compare("lease keep-alive --once 54b8a202ddbdd837 -w json", renewed);
  await compare("lease keep-alive --once 1234", LeaseKeepAliveResponse.create({ id: 0x1234n }), { exit: 2 });
  answer = LeaseKeepAliveResponse.create({ id: 0x1234n });
  const kept = await etcdctl(member.endpoint, ["lease", "keep-alive", "1234"]);
  assert.deepEqual(kept, { exit: 0, stdout: "lease 0000000000001234 expired or revoked.\n", stderr: "" });
});

test("server and client-side errors have etcdctl's messages and exit codes", {
  skip: NO_GO_ETCDCTL,
}, async () => {
  await compare(
    "put foo bar --lease=7587869a3a5a0001",
    new GrpcError(StatusCode.NOT_FOUND, "etcdserver: requested lease not found"),
    { exit: 1 },
  );
  await compare("lease grant 9000000001", new GrpcError(StatusCode.OUT_OF_RANGE, "etcdserver: too large lease TTL"), {
    exit: 1,
  });
  await compare(
    "lease revoke 54b8a202ddbdd837",
    new GrpcError(StatusCode.NOT_FOUND, "etcdserver: requested lease not found"),
    { exit: 1 },
  );
  // etcdctl-ts sends no request for these.
  assert.equal(await compare("lease grant abc", null, { exit: 128 }), undefined);
  assert.equal(await compare("lease revoke zz", null, { exit: 128 }), undefined);
  answer = new GrpcError(StatusCode.PERMISSION_DENIED, "etcdserver: permission denied");
  for (const command of [["timetolive", "12"], ["list"], ["keep-alive", "--once", "12"]]) {
    const { exit, stderr } = await etcdctl(member.endpoint, ["lease", ...command]);
    assert.deepEqual([exit, stderr], [2, "Error: etcdserver: permission denied\n"], command.join(" "));
  }
});

test("a lease command without its argument says which one it needs", async () => {
  const usages = {
    grant: "lease grant command needs TTL argument",
    revoke: "lease revoke command needs 1 argument",
    timetolive: "lease timetolive command needs lease ID as argument",
    "keep-alive": "lease keep-alive command needs lease ID as argument",
  };
  for (const [command, usage] of Object.entries(usages))
    assert.deepEqual(await etcdctl(member.endpoint, ["lease", command]), {
      exit: 128,
      stdout: "",
      stderr: `Error: ${usage}\n`,
    });
});
