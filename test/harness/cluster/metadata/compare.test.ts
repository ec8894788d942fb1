/** The comparison of members whose metadata differs, changes meanwhile, or cannot be read, and the check's result. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { WHOLE_HISTORY } from "../../../../src/harness/checks/epochs/epoch.ts";
import { checkMetadata } from "../../../../src/harness/checks/metadata.ts";
import { compareSection, type SectionSource } from "../../../../src/harness/cluster/metadata/compare.ts";
import { CLOCK_RATE_ENTRY } from "../../../../src/harness/model/clock.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { checkOne } from "../../checks/check-one.ts";

const ERRORS = {
  T: new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded"),
  U: new GrpcError(StatusCode.UNIMPLEMENTED, "unknown method"),
  R: new GrpcError(StatusCode.UNKNOWN, "refused"),
  C: new GrpcError(StatusCode.DATA_LOSS, "corrupt cluster"),
  P: new GrpcError(StatusCode.PERMISSION_DENIED, "permission denied"),
};
const CLEAN = { findings: [], compared: ["leases"], doubt: null, unchecked: [] };
const GRANTED = { expected: () => new Map([["lease 1", { values: ["present"], grantedNs: 1e9 }]]) };

/** A word per member and a character per read, of which the last repeats: listed (+), not (-), or an error. */
async function compared(script: string, source: Partial<SectionSource> = {}): Promise<RunEvent> {
  const reads = new Map(script.split(" ").map((word, i) => [`n${i + 1}`, [...word]]));
  const comparison = await compareSection({
    section: "leases",
    members: [...reads.keys()],
    async read(member) {
      const left = reads.get(member);
      const next = left.length > 1 ? left.shift() : left[0];
      if (next in ERRORS) throw ERRORS[next];
      return new Map(next === "+" ? [["lease 1", "present"]] : []);
    },
    expected: () => new Map(),
    hasChanged: () => false,
    pause: async () => {},
    ...source,
  });
  return { atNs: 5e9, kind: "metadata-compared", isFinal: true, sections: ["leases"], ...comparison };
}

async function checked(script: string, source: Partial<SectionSource> = {}) {
  return checkMetadata({ events: [await compared(script, source)] }, WHOLE_HISTORY);
}

test("a lasting difference fails the check converged, even if a third member is silent", async () => {
  const { verdict, findings } = checkOne("converged", { events: [await compared("+ - T")] });
  equal(verdict, "invalid");
  equal(findings[0].text, "diverged lease list: lease 1: present on n1; absent on n2");
});

test("an entry that changes during the comparison is no mismatch", async () => {
  for (const script of ["+ +", "+- -", "++++- -", "+-+-+ -+-+-"]) deepEqual(await checked(script), CLEAN, script);
  deepEqual(await checked("+ -", { hasChanged: () => true }), CLEAN);
});

test("members that agree must also have what was acknowledged", async () => {
  const revoked = { expected: () => new Map([["lease 1", { values: ["absent"] }]]) };
  equal((await checked("+ +", revoked)).findings[0].class, "wrong lease list");
  equal((await checked("-", GRANTED)).findings[0].class, "premature expiry");
  deepEqual(await checked("+ +", GRANTED), CLEAN);
});

test("a fast clock explains a lease that all members lack, but not one that some have", async () => {
  const custom = [{ name: CLOCK_RATE_ENTRY, endNs: 2e9, data: { member: "n1", rate: 10 } }];
  const leader = { atNs: 0, kind: "leader", member: "n1", term: 2 };
  const count = async (script: string): Promise<number> =>
    checkMetadata({ custom, events: [leader, await compared(script, GRANTED)] }, WHOLE_HISTORY).findings.length;
  equal(await count("- -"), 0);
  equal(await count("+ -"), 1);
});

test("what a store lacks is skipped by name, and what a member does not report is a doubt", async () => {
  const unchecked = ['The comparison of members skipped leases: n2 responded "unknown method".'];
  deepEqual(await checked("+ U"), { ...CLEAN, compared: [], unchecked });
  match((await checked("R R")).unchecked[0], /skipped leases: n1, n2 responded "refused"/);
  equal((await checked("+ R")).doubt, "n2 did not report its leases (refused)");
  equal((await checked("T T")).doubt, "n1 did not report its leases (deadline exceeded)");
  deepEqual(await checked("+ TT+"), CLEAN);
});

test("corruption is no missing feature, and nor is a denial after acknowledged changes", async () => {
  equal((await checked("C C")).doubt, "n1 did not report its leases (corrupt cluster)");
  equal((await checked("P P", GRANTED)).doubt, "n1 did not report its leases (permission denied)");
  equal((await checked("P P")).doubt, null);
});

test("only a role may list an outdated value beside the acknowledged one", async () => {
  const findings = async (section, listed: string, acknowledged: string): Promise<number> => {
    const read = async () => new Map([["entry", listed]]);
    const expected = () => new Map([["entry", { values: [acknowledged] }]]);
    return (await checked("+ +", { section, read, expected })).findings.length;
  };
  equal(await findings("roles", "READ and WRITE", "READ"), 0);
  equal(await findings("roles", "READ and WRITE", "READWRITE"), 1);
  equal(await findings("membership", "learner and voter", "voter"), 1);
});

test("an audit may be incomplete, and its mismatch counts in one epoch", async () => {
  const events = [{ ...(await compared("+ - T")), isFinal: false }];
  const within = (previousSettledNs: number, settledNs: number) =>
    checkMetadata({ events }, { ...WHOLE_HISTORY, previousSettledNs, settledNs });
  deepEqual(within(0, 4e9), { ...CLEAN, compared: [] });
  equal(within(4e9, 8e9).findings.length, 1);
  deepEqual(within(8e9, 12e9).findings, []);
});

test("UNIMPLEMENTED skips a section, unless the store is an etcd that has its calls", async () => {
  for (const isEtcd of [false, true]) {
    const event = await compared("U U U", { mustImplement: async () => isEtcd });
    deepEqual([event.skipped.length, event.unread.length], isEtcd ? [0, 3] : [1, 0]);
  }
});

test("an etcd that has the calls cannot skip a section with an unrecognized error either", async () => {
  equal((await checked("R R", { mustImplement: async () => true })).doubt, "n1 did not report its leases (refused)");
});
