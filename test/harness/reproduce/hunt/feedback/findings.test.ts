/** The file of `hunt --findings`. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { unavailable } from "../../../../../src/harness/model/failure.ts";
import { parsePlan } from "../../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import {
  HuntFeedback,
  readFindings,
  writeFindings,
} from "../../../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { EMPTY_PLAN } from "../../../../../src/harness/reproduce/hunt/generate/search-space.ts";
import { temporaryFolder } from "../../../../support/resources.ts";
import { temporaryDirectory } from "../../../cluster/support.ts";
import { CRASH, UNORDERED } from "../../failures.ts";

/** Format 1, after one run with a violation. */
const FORMAT_1 =
  '{"format":1,"runs":1,"ingredients":{"operation update":1},"failures":{"watch (Ordered)//":{"runs":1,"ingredients":{"operation update":1}}}}\n';

test("a missing file has no findings, a written one is continued, and any other is refused", (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, "new", "findings.json");
  const first = new HuntFeedback(BUILT_IN, readFindings(file));
  first.add(
    parsePlan(EMPTY_PLAN, "p", () => 1, BUILT_IN),
    [UNORDERED],
  );
  writeFindings(file, first.stored);
  assert.equal(readFileSync(file, "utf8"), FORMAT_1);
  const second = new HuntFeedback(BUILT_IN, readFindings(file));
  assert.deepEqual([first.isNew(UNORDERED), second.isNew(UNORDERED), second.isNew(CRASH)], [true, false, true]);
  for (const text of ["", "name: a plan", '{"format":2}']) {
    writeFileSync(file, text);
    assert.throws(() => readFindings(file), { kind: "usage" });
  }
  assert.throws(() => readFindings(folder), { kind: "usage" });
  assert.throws(() => writeFindings(join(file, "below"), first.stored), { kind: "environment" });
});

/** Format 1 with lock sites. Never regenerate it. */
const WITH_SITES =
  '{"format":1,"runs":1,"ingredients":{},"failures":{},"lockSites":{"bbolt.(*Tx).close:361":["delay-locks","kill-at-lock"],"mvcc.(*treeIndex).Get:70":["delay-locks"]}}\n';

test("a stored sweep goes on with its untried sites", (t) => {
  const file = join(temporaryDirectory(t), "findings.json");
  writeFileSync(file, WITH_SITES);
  const { stored, sweeps } = new HuntFeedback(BUILT_IN, readFindings(file));
  assert.deepEqual(stored, JSON.parse(WITH_SITES));
  assert.deepEqual(sweeps[0], { kind: "kill-at-lock", tried: 1, untried: ["mvcc.(*treeIndex).Get:70"] });
});

test("the outages in the findings of 0.4.0 are not new under today's names, but others are", () => {
  const counts = { runs: 1, ingredients: {} };
  const causes = ["put (api)", "lease expiry and lock handover", "writes"].map(
    (label) => `liveness failure of ${label}`,
  );
  const released = { format: 1, ...counts, failures: { "liveness failure": counts } } as const;
  const isNew = (memory: HuntFeedback, stuck: string): boolean =>
    memory.isNewCause({
      cause: `liveness failure of ${stuck}`,
      symptoms: [unavailable(stuck)],
      text: "",
      counterexample: null,
      match: null,
    });
  const memory = new HuntFeedback(BUILT_IN, { ...released, causes, undiagnosed: [] });
  const fresh = ["put", "lock handover", "all writes", "MemberPromote"].filter((stuck) => isNew(memory, stuck));
  assert.deepEqual(fresh, ["MemberPromote"]);
  assert.equal(memory.isNew(unavailable("put")), false);
  assert.equal(isNew(new HuntFeedback(BUILT_IN, released), "MemberPromote"), false, "a file without causes");
});
