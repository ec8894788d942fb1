/** What a bisection reports, for each way in which it can end. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import type { Bisection } from "../../../../src/harness/reproduce/bisect/bisect.ts";
import { saveBisection } from "../../../../src/harness/reproduce/bisect/document.ts";
import type { Revision } from "../../../../src/harness/targets/lineage.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

const LINE = ["old", "<b>broken", "new"].map((title, index) => ({ id: `c${index}`, title }));
const [GOOD, BROKEN, BAD] = LINE;

function bisectionOf(folder: string, result: object): Bisection {
  const builds = { c1: { title: BROKEN?.title, observations: [{ kind: "unbuildable", reason: "a syntax error" }] } };
  const series = { context: { interruption: { by: null } } };
  const targetOf = ({ id }: Revision) => ({ kind: "ts", source: { kind: "git", repository: ".", revision: id } });
  return {
    session: { folder, series, registry: BUILT_IN, record: { builds }, good: GOOD, bad: BAD },
    lineage: { unit: "commit", line: LINE, isFix: false, targetOf },
    symptom: { kind: "failure", name: "crash", countShown: () => 0 },
    result,
  } as unknown as Bisection;
}

test("only a single confirmed revision is a pass, and only an unfinished search offers to resume", async (t) => {
  const folder = temporaryDirectory(t);
  const location = { good: GOOD, bad: BAD, confidence: 1, candidates: [BAD], merges: [] };
  const resume = [["resume", `ts@git:.#c0 ts@git:.#c2 ${folder}`]];
  for (const [result, exitCode, footer, headline] of [
    [{ ...location, kind: "found" }, 0, [], /^the first bad commit is new \(99\.9 % confidence\)$/],
    [{ ...location, kind: "unfinished", confidence: 0.9599 }, 3, resume, /is probably new \(95\.9 % confidence\)/],
    [{ ...location, kind: "skipped", candidates: [BROKEN, BAD] }, 3, [], /is one of 2, from <b>broken to new /],
    [{ kind: "ends-undecided" }, 3, resume, /^stopped before the failure was reproduced/],
    [{ kind: "good-is-bad" }, 3, [], /^the good end \(old: /],
  ] as const) {
    const document = await saveBisection(bisectionOf(folder, result), (changes) => Object.values(changes).join(" "));
    assert.match(document.headline, headline);
    assert.deepEqual([document.outcome.exitCode, document.terminal?.footer], [exitCode, footer]);
    assert.match(readFileSync(document.report as string, "utf8"), /Skipped &lt;b&gt;broken: a syntax error/);
  }
});
