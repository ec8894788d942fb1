/** `faultline compare` against builds that fail before the first pair is measured, with the cause in the first line. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { safetySubject } from "../../../src/harness/bench/compare/safety.ts";
import { faultline } from "../../support/faultline.ts";
import { brokenBuild, failing, file, PHASES, SAFETY, workspace } from "./broken-builds.ts";

test("a violation that only the compared plan provokes fails the comparison, and its history is kept", async () => {
  const phases = PHASES.replace("put: 1", "put: 1, update: 2");
  const swaps = file("swaps.yaml", `name: swaps\nmembers: 1\nkeys: { count: 2 }\n${phases}\n`);
  const short = [
    "--plan",
    swaps,
    "--safety-plan",
    SAFETY,
    "--duration",
    "1s",
    "--seed",
    "7",
    "--out",
    workspace.reports,
  ];
  const { code, stdout, stderr } = await faultline("compare", "mutant:ignore-compares", "ts", ...short);
  assert.equal(code, 2, stderr + stdout);
  assert.match(stdout, /^FAIL {2}capacity\b.*mutant:ignore-compares.*\blinearizable\b/m);
  const kept = /report: (.*)\/report\.html/.exec(stdout)?.[1] ?? assert.fail(stdout);
  assert.equal((await faultline("check", kept)).code, 2);
});

test("compare fails a build that rejects every put", async () => {
  const b = brokenBuild("rejects", 'return { code: 13, message: "etcdserver: internal error" };');
  const { outcome, headline } = await failing("rejects", b, "liveness");
  assert.match(outcome.reasons[0].outages[0].what, /put|writes/);
  assert.match(headline, /^capacity\b.*ts=.*100 %/);
});

test("compare fails a build that crashes in its first safety run only", async () => {
  const b = brokenBuild(
    "crashes",
    'if (inSafetyRun && once()) { console.error("panic: out of luck"); process.exit(2); }',
  );
  const { pairs, outcome, b: build } = await failing("crashes", b, "crash");
  const [{ subject, failures }] = outcome.reasons;
  assert.deepEqual(
    [subject, failures, pairs],
    [safetySubject(build.target), [{ kind: "crash", site: "out of luck" }], []],
  );
});
