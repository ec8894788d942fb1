/** The hash comparisons and read-backs during a long run, on a manual clock and against a fake store. */

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { Account } from "../../../src/harness/history/account.ts";
import { Keys } from "../../../src/harness/load/keys.ts";
import { ReadBack } from "../../../src/harness/load/read-back.ts";
import { HASH_AUDIT_ENTRY, type MemberHashes } from "../../../src/harness/model/hashes.ts";
import type { CallRecord } from "../../../src/harness/model/history.ts";
import { Availability } from "../../../src/harness/policy/availability.ts";
import { timelinePlot } from "../../../src/harness/report/run/timeline.ts";
import { skippedAuditWarnings } from "../../../src/harness/run/evaluate/audit-warnings.ts";
import { runAudits } from "../../../src/harness/run/observe/audits.ts";
import { HistoryBuilder } from "../checks/builder.ts";
import { agreed } from "../checks/carried-state.ts";
import { checkOne } from "../checks/check-one.ts";
import { Bench } from "../load/manual.ts";

const EQUAL = { n1: "a, compacted at 3", n2: "a, compacted at 3", n3: null };

/** What 25 seconds with an audit every 10 record, each with its time. n3 is down. */
async function audit(
  hashesOf: (attempt: number) => MemberHashes,
  faultUntilMs = 0,
  consequence = undefined,
  compareMetadata = async (_: (member: string) => boolean) => false,
  revisions = { n1: 9, n2: 8, n3: null },
): Promise<string> {
  const { clock } = new Bench(5);
  const ended = new AbortController();
  const log: string[] = [];
  let nowMs = 0;
  let attempts = 0;
  const note = (what: string): void => void log.push(`${nowMs / 1000} ${what}`);
  const availability = new Availability(["n1", "n2", "n3"]);
  availability.advance({ atNs: 0, kind: "fault-injected", fault: "f", members: [], description: "", consequence });
  const audits = runAudits(
    {
      everyMs: 10_000,
      cluster: { revisions: async () => revisions, hashes: async () => hashesOf(attempts++) },
      readBack: { round: async (mustServe) => void (mustServe("n1") && note(mustServe("n2") ? "read" : "read n1")) },
      compareMetadata,
      availability,
      record: ({ kind }) => void (kind !== "audited" && note(kind)),
      recordCustom: (_, data) => note(data.isComplete ? "equal" : "incomplete"),
      clock,
      nowNs: () => nowMs * 1e6,
    },
    ended.signal,
  );
  for (nowMs = 250; nowMs <= 25_000; nowMs += 250) {
    if (nowMs >= faultUntilMs) availability.advance({ atNs: nowMs * 1e6, kind: "fault-healed", fault: "f" });
    clock.advance(250);
    await setImmediate();
  }
  ended.abort();
  await audits;
  return log.join(", ");
}

test("audits recur, and wait until no fault is active", async () => {
  equal(await audit(() => EQUAL), "10 read, 10 equal, 20 read, 20 equal");
  equal(await audit(() => EQUAL, 17_000), "17 read, 17 equal");
  equal(await audit(() => EQUAL, 99_000), "");
});

test("the hash of the only member that responds completes no comparison", async () => {
  const alone = await audit(() => ({ ...EQUAL, n2: null }), 0, undefined, undefined, { n1: 9, n2: null, n3: null });
  match(alone, /^10 read, 11 incomplete/);
});

test("each audit compares the metadata, until that has diverged", async () => {
  const comparisons = async (hasDiverged: boolean, faultUntilMs: number, consequence = undefined): Promise<number> => {
    let count = 0;
    const compare = async (mustServe: (member: string) => boolean): Promise<boolean> => {
      if (mustServe("n1")) count++;
      return hasDiverged;
    };
    await audit(() => EQUAL, faultUntilMs, consequence, compare);
    return count;
  };
  equal(await comparisons(false, 0), 2);
  equal(await comparisons(true, 0), 1);
  equal(await comparisons(false, 99_000), 0);
  equal(await comparisons(false, 99_000, { members: ["n2"] }), 1);
});

test("a nemesis postpones no audit, and the quorum is read back while a member stays away", async () => {
  equal(await audit(() => EQUAL, 99_000, {}), "10 read, 10 equal, 20 read, 20 equal");
  equal(await audit(() => EQUAL, 22_000, { members: ["n2"] }), "19.75 read n1, 22 read, 22 equal");
});

test("a comparison that a compaction overtakes is repeated, five times at most", async () => {
  const overtaken = [
    { ...EQUAL, n2: null },
    { ...EQUAL, n2: "b, compacted at 7" },
  ];
  equal(await audit((attempt) => overtaken[attempt] ?? EQUAL, 17_000), "17 read, 17.5 equal");
  equal(await audit((attempt) => overtaken[attempt % 2], 17_000), "17 read, 18 incomplete");
});

/** The audits of this many minutes, one a minute. `onRead` gives the time of a read-back, and may inject a fault. */
async function paced(minutes: number, hashMs: number, hashes: MemberHashes, onRead = (_: Availability) => 250) {
  const { clock } = new Bench(5);
  const ended = new AbortController();
  const availability = new Availability(["n1", "n2"]);
  const events = [];
  const taking = (ms: number) => new Promise<void>((resolve) => (ms === 0 ? resolve() : clock.after(ms, resolve)));
  const nowNs = () => clock.monotonicMs() * 1e6;
  const audits = runAudits(
    {
      everyMs: 60_000,
      cluster: { revisions: async () => ({ n1: 9, n2: 9 }), hashes: () => taking(hashMs).then(() => hashes) },
      readBack: { round: () => taking(onRead(availability)) },
      compareMetadata: async () => false,
      availability,
      record(event) {
        events.push(event);
        if (!availability.isUndisturbed)
          setImmediate().then(() => availability.advance({ atNs: nowNs(), kind: "fault-healed", fault: "f" }));
      },
      recordCustom: () => {},
      clock,
      nowNs,
    },
    ended.signal,
  );
  for (let ms = 0; ms < minutes * 60_000; ms += 250) {
    clock.advance(250);
    await setImmediate();
  }
  ended.abort();
  await audits;
  const seconds = (name: string) =>
    events
      .filter(({ kind, part }) => kind === "audited" && part === name)
      .map(({ atNs, startNs }) => (atNs - startNs) / 1e9);
  return { events, reads: seconds("reads"), hashes: seconds("hashes") };
}

test("slow hashes keep to their share of the time, postpone no read, and those left out are stated", async () => {
  const { events, reads, hashes } = await paced(58, 9000, EQUAL);
  deepEqual([hashes, reads.length], [[9, 9, 9], 57]);
  const { lanes } = timelinePlot({ plan: { phases: [] }, events, samples: { durationNs: 3500e9 }, server: null });
  deepEqual(
    lanes.map(({ label }) => label),
    ["audits"],
  );
  const minutes = (ns: number): number => Math.floor(ns / 60e9);
  deepEqual(
    lanes[0].rows[1].map(({ label, from, to }) => `${label} ${minutes(from)}-${minutes(to)}`),
    ["no hashes 2-30", "no hashes 31-45", "no hashes 46-58"],
  );
  deepEqual(
    skippedAuditWarnings(events).map(({ summary }) => summary),
    ["The hashes of 54 audits were left out, to keep them to 1 % of the load's time"],
  );
});

test("neither the pauses between attempts nor a single wait for a new fault count as the audits' time", async () => {
  const overtaken = await paced(4.5, 0, { ...EQUAL, n2: "b, compacted at 7" });
  equal(overtaken.hashes.length, 4 * 5);
  const readsWith = async (faults: number) => {
    let rounds = 0;
    const { reads } = await paced(4.5, 0, EQUAL, (availability) => {
      if (rounds++ >= faults) return 250;
      availability.advance({ atNs: 0, kind: "fault-injected", fault: "f", members: [], description: "" });
      return 3000;
    });
    return reads;
  };
  deepEqual(await readsWith(1), [3, 0.25, 0.25, 0.25]);
  deepEqual(await readsWith(4), [3, 3]);
});

test("a divergence is recorded once", async () => {
  equal(await audit(() => ({ ...EQUAL, n2: "b, compacted at 3" })), "10 read, 10 observed, 20 read");
});

test("the check counts the comparisons of the whole run, and cannot pass if none of three was complete", () => {
  const resultOf = (...audits: boolean[]): string => {
    const custom = audits.map(
      (isComplete, i) =>
        ({ type: "custom", name: HASH_AUDIT_ENTRY, startNs: 0, endNs: i * 60e9, data: { isComplete } }) as const,
    );
    const events = [{ atNs: 299e9, kind: "observed", check: "hashes", members: EQUAL, text: "" } as const];
    const { operations } = new HistoryBuilder().put("k", "0", 2, { at: [0, 1] });
    const run = { seconds: 300, operations, custom, events, options: { checks: ["hashes"] } };
    return agreed(run, ({ checks: [result] }) => `${result?.verdict}: ${result?.summary}`, [60]);
  };
  match(resultOf(false, false), /^valid/);
  match(resultOf(false, false, false), /^unknown: None of 3 comparisons/);
  match(resultOf(false, false, false, true), /^valid: .* 1 of 4 comparisons during the load/);
});

/** A read-back of 50 keys in pages of two, from two members that have no key at revision 2, or that fail. */
function readBackOf(error: GrpcError | null = null) {
  const keys = new Keys({ prefix: "k/", count: 50 });
  const calls: CallRecord[] = [];
  const account = new Account();
  const responses = [{ response: { kind: "responseRange", value: { kvs: [], count: 0, more: false } } }];
  const connection = {
    unary: (_method, _request, _options, done) => done(error, { header: { revision: 2 }, succeeded: true, responses }),
  };
  const readBack = new ReadBack({
    keys,
    keysPerPage: () => 2,
    recorder: { account, addClient: () => 9, reserve: () => (record: CallRecord) => calls.push(record) },
    clients: () => ["n1", "n2"].map((member) => ({ member, link: { connection } })),
    nowNs: () => 9e9,
  } as never);
  return { keys, calls, account, readBack };
}

test("read-backs cover the keys over several rounds, and `linearizable` finds one that is lost", async () => {
  const { keys, calls, readBack } = readBackOf();
  const { operations } = new HistoryBuilder().put(keys.text(49), "0", 2, { at: [0, 1] });
  const afterRound = async (mayContinue: boolean) => {
    await readBack.round(() => mayContinue);
    return [calls.length, checkOne("linearizable", { operations, calls }).verdict];
  };
  deepEqual(await afterRound(true), [40, "valid"]);
  deepEqual(await afterRound(false), [40, "valid"]);
  deepEqual(await afterRound(true), [50, "invalid"]);
});

test("read-backs that fail are in the account, where liveness finds them", async () => {
  const { account, readBack } = readBackOf(new GrpcError(StatusCode.INTERNAL, "boom"));
  await readBack.round(() => true);
  deepEqual(
    account.entries.map(({ member, reason, count }) => `${member} ${reason} ${count}`),
    ["n1 internal: boom 20", "n2 internal: boom 20"],
  );
});
