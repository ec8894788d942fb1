/**
 * The checks on a store that other clients write to, under other keys: what they must tolerate, and what they still
 * find.
 */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import { readHeader } from "../../../src/harness/history/records.ts";
import type { RunRecords } from "../../../src/harness/history/run-history.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { CheckName } from "../../../src/harness/model/plan.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { runs } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { simulate } from "./simulated.ts";

const CHECKS: readonly CheckName[] = ["linearizable", "serializable", "watch", "converged"];
const SHAPE = {
  operations: 60,
  keys: 3,
  clients: 4,
  members: 3,
  watchers: 3,
  unknown: 5,
  serializable: 40,
  writes: 50,
};
const MEMBERS = ["n1", "n2", "n3"];

function verdictOf(records: RunRecords): Verdict {
  return runChecks(records, { checks: CHECKS, windows: [], interruptedBy: null, nowMs: () => 0 });
}

test("a correct shared store passes, but fails if its history claims to be exclusive", async () => {
  let failed = 0;
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const among = { ...simulate(new Prng(seed), { ...SHAPE, others: true }), leases: [] };
      deepEqual(
        verdictOf(among).checks.flatMap(({ findings }) => findings),
        [],
      );
      if (verdictOf({ ...among, header: { ...among.header, exclusive: true } }).verdict === "invalid") failed++;
    }),
    { numRuns: 60 },
  );
  equal(failed > (runs(60) * 5) / 6, true, `${failed} of ${runs(60)} failed when marked exclusive`);
});

test("a history header is exclusive by default", () => {
  const header = {
    type: "history",
    version: 1,
    run: "r",
    members: [],
    initialRevision: 1,
    watchers: 0,
    watchEventsLost: 0,
  };
  equal(readHeader(header).exclusive, undefined);
  equal(readHeader({ ...header, exclusive: true }).exclusive, undefined);
  equal(readHeader({ ...header, exclusive: false }).exclusive, false);
});

const final = { at: [900, 910], phase: "final" } as const;

function convergedAt(revisions: Readonly<Record<string, number>>, converged: boolean): Verdict["checks"][number] {
  const history = new HistoryBuilder().put("a", "1", 20, { at: [0, 10] }).get("a", kv("1", 20), 30, final);
  const { operations, watchEvents, watchers } = history;
  const header = readHeader({
    type: "history",
    version: 1,
    run: "r",
    members: MEMBERS,
    initialRevision: 10,
    watchers: 0,
    watchEventsLost: 0,
    exclusive: false,
  });
  const events: RunEvent[] = [{ atNs: 9e8, kind: "converged", converged, revisions, needed: 20 }];
  const records = { header, operations, watchEvents, watchers, leases: [], events };
  const verdict = runChecks(records, { checks: ["converged"], windows: [], interruptedBy: null, nowMs: () => 0 });
  return verdict.checks[0] as Verdict["checks"][number];
}

test("in a shared store members need only reach the run's last write, not equal revisions", () => {
  const apart = convergedAt({ n1: 20, n2: 25, n3: 31 }, true);
  equal(apart.verdict, "valid");
  match(apart.summary, / all members reached rev 20\.$/);
  const behind = convergedAt({ n1: 20, n2: 19, n3: 31 }, false);
  equal(behind.verdict, "invalid");
  match(behind.findings[0]?.text ?? "", /the members did not all reach rev 20: n1 rev 20, n2 rev 19, n3 rev 31/);
  equal(convergedAt({ n1: 20, n2: -1, n3: 31 }, false).verdict, "unknown");
});

test("a serializable read below the initial revision is merely stale, and may return a key from before the run", () => {
  const read = (shown: ReturnType<typeof kv> | null): string => {
    const { operations, watchEvents, watchers } = new HistoryBuilder().get("a", shown, 7, {
      at: [0, 10],
      serializable: true,
    });
    const header = {
      type: "history",
      version: 1,
      run: "r",
      members: MEMBERS,
      watchers: 0,
      watchEventsLost: 0,
    } as const;
    const records = { operations, watchEvents, watchers, leases: [], events: [] };
    const options = { checks: ["serializable"], windows: [], interruptedBy: null, nowMs: () => 0 } as const;
    return runChecks({ ...records, header: { ...header, initialRevision: 10, exclusive: false } }, options).verdict;
  };
  equal(read(null), "valid");
  equal(read(kv("1", 6)), "valid");
  equal(read(kv("1", 11)), "invalid");
});
