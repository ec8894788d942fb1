/** What acknowledged, refused, concurrent and unknown requests leave of a cluster's metadata. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { expectedLeases } from "../../../../src/harness/cluster/metadata/leases.ts";
import { MetadataLedger } from "../../../../src/harness/cluster/metadata/ledger.ts";
import type { LeaseRecord } from "../../../../src/harness/model/history.ts";
import type { MetadataSection } from "../../../../src/harness/model/metadata.ts";
import { AlarmAction, AlarmType } from "../../../../src/proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Maintenance } from "../../../../src/proto/gen/rpc.ts";

const TIMEOUT = new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: request timed out", true);
const REFUSAL = new GrpcError(StatusCode.FAILED_PRECONDITION, "etcdserver: refused", true);
const ANN = { name: "ann" };

class Ledger extends MetadataLedger {
  async send({ path }: { path: string }, request: unknown, result: unknown = {}): Promise<void> {
    const call = { method: path, endpoint: "", request, metadata: new Map() };
    await this.interceptor(call, () => (result instanceof Error ? Promise.reject(result) : Promise.resolve(result)));
  }

  values(section: MetadataSection): Record<string, string> {
    return Object.fromEntries(
      [...this.expected(section)].map(([entry, { values }]) => [entry, values.toSorted().join()]),
    );
  }
}

test("the last acknowledged request decides, and a refused one changes nothing", async () => {
  const ledger = new Ledger();
  await ledger.send(Auth.UserAdd, ANN);
  await ledger.send(Auth.UserDelete, ANN);
  await ledger.send(Auth.UserAdd, ANN, REFUSAL);
  deepEqual(ledger.values("users"), { 'user "ann"': "absent" });
});

test("a request of unknown outcome may take effect after later ones", async () => {
  const ledger = new Ledger();
  await ledger.send(Auth.UserDelete, ANN, TIMEOUT);
  deepEqual(ledger.values("users"), {});
  await ledger.send(Auth.UserAdd, ANN);
  deepEqual(ledger.values("users"), { 'user "ann"': "absent,present" });
});

test("concurrent requests have either order, until another follows both", async () => {
  const ledger = new Ledger();
  await Promise.all([ledger.send(Auth.UserAdd, ANN), ledger.send(Auth.UserDelete, ANN)]);
  deepEqual(ledger.values("users"), { 'user "ann"': "absent,present" });
  const since = ledger.now;
  equal(ledger.hasChanged('user "ann"', since), false);
  await ledger.send(Auth.UserAdd, ANN);
  deepEqual(ledger.values("users"), { 'user "ann"': "present" });
  equal(ledger.hasChanged('user "ann"', since), true);
});

test("a role that is deleted and added again has lost its users and permissions", async () => {
  const ledger = new Ledger();
  const perm = { permType: 1, key: Buffer.from("a"), rangeEnd: Buffer.from("b") };
  await ledger.send(Auth.UserGrantRole, { user: "ann", role: "r" });
  await ledger.send(Auth.RoleGrantPermission, { name: "r", perm });
  deepEqual(ledger.values("roles"), { 'permission of role "r" on ["a", "b")': "WRITE" });
  await ledger.send(Auth.RoleDelete, { role: "r" });
  await ledger.send(Auth.RoleAdd, { name: "r" });
  deepEqual(ledger.values("roles"), { 'permission of role "r" on ["a", "b")': "absent", 'role "r"': "present" });
  deepEqual(ledger.values("users"), { 'role "r" of user "ann"': "absent" });
});

test("a learner stays one until a promotion may have succeeded", async () => {
  const ledger = new Ledger();
  const behind = new GrpcError(
    REFUSAL.code,
    "etcdserver: can only promote a learner member which is in sync with leader",
    true,
  );
  await ledger.send(Cluster.MemberAdd, { peerUrls: ["u"], isLearner: true }, { member: { id: 10n } });
  await ledger.send(Cluster.MemberUpdate, { id: 10n, peerUrls: ["v"] });
  await ledger.send(Cluster.MemberPromote, { id: 10n }, behind);
  deepEqual(ledger.values("membership"), { "member a": "learner", "peer URLs of member a": "v" });
  await ledger.send(Cluster.MemberPromote, { id: 10n }, REFUSAL);
  equal(ledger.values("membership")["member a"], "learner,voter");
  equal(ledger.mayHaveResized, false);
  await ledger.send(Cluster.MemberAdd, { peerUrls: ["w"] }, TIMEOUT);
  equal(ledger.mayHaveResized, true);
});

test("a raised alarm must stay, and a disarmed one may return", async () => {
  const ledger = new Ledger();
  const alarm = { memberId: 1n, alarm: AlarmType.NOSPACE };
  await ledger.send(Maintenance.Alarm, { ...alarm, action: AlarmAction.ACTIVATE });
  deepEqual(ledger.values("alarms"), { "alarm NOSPACE of member 1": "present" });
  await ledger.send(Maintenance.Alarm, { ...alarm, action: AlarmAction.DEACTIVATE });
  deepEqual(ledger.values("alarms"), { "alarm NOSPACE of member 1": "absent,present" });
});

test("a full ledger expects nothing that an untracked deletion could have changed", async () => {
  const ledger = new Ledger(2);
  await ledger.send(Auth.UserAdd, ANN);
  await ledger.send(Auth.UserGrantRole, { user: "ann", role: "r" });
  await ledger.send(Auth.RoleDelete, { role: "r" });
  deepEqual(ledger.values("users"), { 'user "ann"': "present" });
  deepEqual(ledger.values("roles"), {});
});

test("a lease must be listed within the TTL of its grant, and not after its revocation", () => {
  const record = (action: string, second: number, kind = "ok"): LeaseRecord =>
    ({
      lease: "1",
      action,
      startNs: second * 1e9,
      endNs: second * 1e9 + 1,
      outcome: { kind, ttlSeconds: 5 },
    }) as LeaseRecord;
  const fromTenToEleven = (...records: LeaseRecord[]): string =>
    [...expectedLeases(records, 10e9, 11e9).values()].flatMap(({ values }) => values).join();
  const grant = record("grant", 7);
  equal(fromTenToEleven(grant), "present");
  equal(fromTenToEleven(record("grant", 6)), "");
  equal(fromTenToEleven(record("grant", 10)), "");
  equal(fromTenToEleven(record("grant", 7, "unknown")), "");
  equal(fromTenToEleven(grant, record("revoke", 8, "failed")), "present");
  equal(fromTenToEleven(grant, record("revoke", 8, "unknown")), "");
  equal(fromTenToEleven(grant, record("revoke", 8)), "absent");
  equal(fromTenToEleven(grant, record("revoke", 10)), "");
  equal(fromTenToEleven(grant, record("revoke", 8), record("grant", 9, "unknown")), "");
  equal(fromTenToEleven(grant, record("revoke", 6)), "");
});
