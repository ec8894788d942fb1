/** From the members' responses and the acknowledged requests to the findings, section by section. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { WHOLE_HISTORY } from "../../../../src/harness/checks/epochs/epoch.ts";
import { checkMetadata } from "../../../../src/harness/checks/metadata.ts";
import { compareSection } from "../../../../src/harness/cluster/metadata/compare.ts";
import { expectedLeases } from "../../../../src/harness/cluster/metadata/leases.ts";
import { MetadataLedger } from "../../../../src/harness/cluster/metadata/ledger.ts";
import { readSection } from "../../../../src/harness/cluster/metadata/read.ts";
import type { MetadataSection } from "../../../../src/harness/model/metadata.ts";
import { whyIncomparable } from "../../../../src/harness/run/observe/metadata.ts";
import { AlarmAction, AlarmType } from "../../../../src/proto/gen/etcdserverpb.ts";
import { Cluster, Maintenance } from "../../../../src/proto/gen/rpc.ts";

const VOTER = { id: 10n, name: "n1", isLearner: false, peerUrls: ["p"], clientUrls: ["c"] };
const LEARNER = { ...VOTER, isLearner: true };

function clientListing(list: readonly object[]) {
  return {
    kv: { range: async () => ({}) },
    cluster: { memberList: async () => ({ members: list }) },
    maintenance: { alarm: async () => ({ alarms: list }) },
    lease: { list: async () => ({ leases: list }) },
  };
}

/** The distinct classes of the findings, when each member responds with its list. */
async function classesOf(section: MetadataSection, lists: Record<string, object[]>, expected = new Map()) {
  const comparison = await compareSection({
    section,
    members: Object.keys(lists),
    read: (member) => readSection(clientListing(lists[member]), section, {}),
    expected: () => expected,
    hasChanged: () => false,
    pause: async () => {},
  });
  const events = [{ atNs: 5e9, kind: "metadata-compared", isFinal: true, sections: [section], ...comparison }];
  return [...new Set(checkMetadata({ events }, WHOLE_HISTORY).findings.map((finding) => finding.class))];
}

async function ledgerAfter({ path }: { path: string }, request: object): Promise<MetadataLedger> {
  const ledger = new MetadataLedger();
  await ledger.interceptor({ method: path, request }, async () => ({}));
  return ledger;
}

test("member lists may differ in their order, but not in a member or in any of its fields", async () => {
  const other = { ...VOTER, id: 11n };
  deepEqual(await classesOf("membership", { n1: [VOTER, other], n2: [other, VOTER] }), []);
  for (const change of [{ id: 11n }, { name: "" }, { isLearner: true }, { peerUrls: ["q"] }, { clientUrls: [] }])
    deepEqual(await classesOf("membership", { n1: [VOTER], n2: [{ ...VOTER, ...change }] }), ["diverged member list"]);
});

test("a promotion that all members have lost is a finding", async () => {
  const expected = (await ledgerAfter(Cluster.MemberPromote, { id: VOTER.id })).expected("membership");
  deepEqual(await classesOf("membership", { n1: [VOTER], n2: [VOTER] }, expected), []);
  deepEqual(await classesOf("membership", { n1: [LEARNER], n2: [LEARNER] }, expected), ["wrong member list"]);
});

test("an alarm that some or all members have lost is a finding", async () => {
  const alarm = { memberId: 10n, alarm: AlarmType.NOSPACE };
  const ledger = await ledgerAfter(Maintenance.Alarm, { ...alarm, action: AlarmAction.ACTIVATE });
  const expected = ledger.expected("alarms");
  deepEqual(await classesOf("alarms", { n1: [alarm], n2: [alarm] }, expected), []);
  deepEqual(await classesOf("alarms", { n1: [alarm], n2: [] }, expected), ["diverged alarm list"]);
  deepEqual(await classesOf("alarms", { n1: [], n2: [] }, expected), ["wrong alarm list"]);
});

test("a lease that all members have lost or revived is a finding", async () => {
  const grant = { lease: "1f", action: "grant", startNs: 1, endNs: 2, outcome: { kind: "ok", ttlSeconds: 60 } };
  const granted = expectedLeases([grant], 4e9, 5e9);
  const revoked = expectedLeases([grant, { ...grant, action: "revoke", startNs: 3, endNs: 4 }], 4e9, 5e9);
  const listed = { n1: [{ id: 0x1fn }], n2: [{ id: 0x1fn }] };
  const unlisted = { n1: [], n2: [] };
  deepEqual(await classesOf("leases", listed, granted), []);
  deepEqual(await classesOf("leases", unlisted, granted), ["premature expiry"]);
  deepEqual(await classesOf("leases", unlisted, revoked), []);
  deepEqual(await classesOf("leases", listed, revoked), ["wrong lease list"]);
});

test("no member is asked for its auth status if a peer may still run etcd 3.4", () => {
  const whyNot = (section: MetadataSection, version: string): string | null => {
    const builds = { initial: { version }, others: new Map([["next", { version: "3.5.16" }]]) };
    return whyIncomparable(section, { target: { kind: "etcd" } }, { builds });
  };
  equal(whyNot("auth status", "3.4.23"), "etcd 3.4 lacks AuthStatus");
  equal(whyNot("auth status", "3.5.4"), null);
  equal(whyNot("users", "3.4.23"), null);
});
