/** A run compares the users and roles of real members, and `check` finds the same in its files. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { readEvidence } from "../../src/harness/report/run/evidence.ts";
import { readVerdict } from "../../src/harness/stored/run-files.ts";
import { check } from "../../src/index.ts";
import { Workspace } from "../support/faultline.ts";
import { assertShows } from "../support/shown.ts";

const place = new Workspace(`
name: metadata
clients: { users: 1 }
phases: [{ name: load, open: { ratePerSecond: 50 }, duration: 500ms, mix: { put: 1 } }]
faults: [{ change-users: { every: 1h }, phase: load }]
checks: [converged]
`);
after(() => place.remove());

for (const [mutant, anomaly, names] of [
  ["keep-users", "wrong auth store", /"change-users-0".*n1, n2, n3/],
  ["drift-roles", "diverged auth store", /"clients"/],
] as const)
  test(`mutant:${mutant} fails the check converged`, async () => {
    const { code, stdout, stderr } = await place.run("--target", `mutant:${mutant}`).ended;
    assert.equal(code, 2, stderr + stdout);
    const folder = place.runs().at(-1) as string;
    const {
      checks: [{ findings }],
      divergence,
      headline,
    } = readVerdict(folder);
    assert.equal(findings.length, 1);
    assert.equal(findings[0].class, anomaly);
    assert.match(findings[0].text, names);
    const page = readFileSync(join(folder, "report.html"), "utf8");
    const hasDiverged = mutant === "drift-roles";
    assert.equal(divergence !== undefined, hasDiverged, stdout);
    assertShows(stdout, headline);
    assert.equal(page.includes('id="divergence"'), hasDiverged);
    assert.equal("divergence" in (await readEvidence(folder)), hasDiverged);
    assert.deepEqual((await check(folder)).checks[0].findings, findings);
  });
