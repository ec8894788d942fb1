/** `faultline suite` fails a build that refuses a flag which the previous build accepts. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { isInstalled } from "../../support/etcd-server.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";

const place = new Workspace();
after(() => place.remove());

const WITHOUT_METRICS = `#!/bin/sh
case "$*" in *--metrics=*) echo "flag provided but not defined: -metrics" >&2; exit 2;; esac
exec etcd "$@"
`;
const PLAN =
  "{ name: p, members: 1, phases: [{ name: a, open: { ratePerSecond: 40 }, duration: 2s, mix: { put: 1 } }] }";
const SUITE = `
name: own
budget: 10m
mustFail: null
fitSettings: true
against: etcd
plans: [plan.yaml, { plan: plan.yaml, name: metrics, set: { flags.metrics: extensive } }]
`;

test("a lost flag fails the suite", { skip: !isInstalled("etcd") && "etcd is not installed" }, async () => {
  const [program, suite] = [join(place.folder, "new-etcd"), join(place.folder, "suite.yaml")];
  writeFileSync(program, WITHOUT_METRICS, { mode: 0o755 });
  writeFileSync(join(place.folder, "plan.yaml"), PLAN);
  writeFileSync(suite, SUITE);
  const options = ["--target", `etcd=${program}`, "--seed", "1", "--out", place.reports];
  const { code, stdout, stderr } = await faultline("suite", suite, ...options);
  assert.equal(code, 1, stderr + stdout);
  const [{ outcome }] = readSuiteHistory(place.reports).suiteRuns;
  const [{ kind, summary }] = outcome.reasons;
  assert.equal(kind, "regression");

  for (const text of [summary, stdout]) assertShows(text, "flag provided but not defined: -metrics");
});
