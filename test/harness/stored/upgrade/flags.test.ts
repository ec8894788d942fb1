/**
 * The flags of 0.10.0 become qualifiers. That release wrote the fixture, with the results of qualified-results.ts and
 * a warning of each kind. Never regenerate it.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { evidenceOf } from "../../../../src/harness/model/outcome.ts";
import { caveatLine, noteCaveats } from "../../../../src/harness/report/text/caveats.ts";
import { distinctWarnings } from "../../../../src/harness/report/text/series-warnings.ts";
import { concludeThreshold } from "../../../../src/harness/run/evaluate/gate.ts";
import { parseStored } from "../../../../src/harness/stored/formats/format.ts";
import { VERDICT } from "../../../../src/harness/stored/formats/verdict.ts";
import { readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { typedVerdict } from "../../../../src/harness/stored/upgrade/causes.ts";
import { RESULTS } from "../../metrics/qualified-results.ts";

const FOLDER = "test/harness/stored/85b4b6425/qualified";
const STORED = JSON.parse(readFileSync(join(FOLDER, "verdict.json"), "utf8"));
const READ = readVerdict(FOLDER);
const CONCLUDED = Object.values(RESULTS).map((result) => concludeThreshold(result));

/** The advice that has been extended on purpose since 0.10.0, in its old and its new words. */
const REVISED_ADVICE = [
  "connected to its members.",
  "connected to members with a leader, or limit `call-outage` to more than the unseen time.",
] as const;

const pick = (value: object, ...keys: string[]) => keys.map((key) => value[key]);

test("each stored result is read as today's evaluation of the same run", () => {
  assert.deepEqual(
    READ.thresholds,
    CONCLUDED.map(({ result }) => result),
  );
});

test("a new result has the fields for scripts, the cause of doubt and the advice that 0.10.0 gave it", () => {
  for (const [i, { result, evidence }] of CONCLUDED.entries()) {
    const fields = ["verdict", "reason", "onlyInStalls", "cpuLimit", "isCpuLimitHidden"];
    assert.deepEqual(pick(result, ...fields), pick(STORED.thresholds[i], ...fields), result.text);
    const ofEvidence = (one) => pick(one, "kind", "cause", "advice", "summary", "waived");
    const stored = evidenceOf(STORED.outcome)
      .filter(({ summary }) => summary === evidence.summary)
      .map((one) => ({ ...one, advice: one.advice?.replace(...REVISED_ADVICE) }));
    assert.ok(
      stored.map(ofEvidence).some((facts) => JSON.stringify(facts) === JSON.stringify(ofEvidence(evidence))),
      result.text,
    );
  }
});

test("the stored outcome keeps its exit code, its causes and its `asCaveat`", () => {
  const factsOf = ({ outcome }) => [outcome.exitCode, evidenceOf(outcome).map((one) => pick(one, "cause", "asCaveat"))];
  assert.deepEqual(factsOf(READ), factsOf(STORED));
});

test("a stored caveat is still a caveat, and a stored remark is no warning", () => {
  const { notes } = READ.outcome;
  assert.deepEqual(distinctWarnings(notes), []);
  assert.ok(notes.every((note) => !("isRemark" in note)));
  assert.equal(
    caveatLine(noteCaveats(notes)),
    "Caveat: Some timings do not affect the verdict, because other work shared their node. " +
      "The store may sustain more, because the load generator or the proxy was saturated and the host stalled. " +
      "The capacity is imprecise, because the steps disagree and --budget was too short to confirm it. " +
      "The store may be faster than measured, because the run reached the host's CPU limit.",
  );
});

test("a migrated verdict is stored and read again without a change", () => {
  assert.deepEqual(typedVerdict(parseStored(JSON.stringify(READ), VERDICT, "verdict.json")), READ);
});

test("no code decides by a field that only repeats a qualifier for scripts", () => {
  const naming = readdirSync("src", { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts") && !path.startsWith("harness/stored/"))
    .filter((path) => /\b(?:asCaveat|onlyInStalls|isCpuLimitHidden)\b/.test(readFileSync(join("src", path), "utf8")));
  const expected = ["outcome", "qualifier-fields", "threshold"].map((name) => `harness/model/${name}.ts`);
  assert.deepEqual(naming.sort(), expected);
});
