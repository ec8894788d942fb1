/** `faultline merge`: what several machines searched becomes one night, with the folders of what they found. */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { type Fate, nights, suiteOf } from "../../harness/series/suite/puppet.ts";
import { faultline } from "../../support/faultline.ts";

const BROKEN: Fate = { exitCode: 2, headline: "A read was stale", broken: ["linearizable"] };

async function machine(t: TestContext, name: string, fate: Fate, index: number = 1): Promise<string> {
  const place = nights(t);
  place.startMs = Date.now();
  const suite = await suiteOf(`name: ${name}\nbudget: 10m\nmustFail: null\nsearch: [steady]\n`);
  const undecided = { exitCode: 3, headline: "undecided", tookMs: 10_000_000 };
  await place.night(suite, () => ({ ...undecided, ...fate }), { shard: { index, of: 2 } });
  return place.reports;
}

test("the merged night has the pages of every machine, and the worst exit code", async (t) => {
  const out = mkdtempSync(join(tmpdir(), "faultline-merged-"));
  t.after(() => rmSync(out, { recursive: true, force: true }));
  const [a, b] = [await machine(t, "own", {}), await machine(t, "own", BROKEN, 2)];
  const { code, stdout, stderr } = await faultline("merge", a, b, "--out", out, "--json");
  assert.equal(code, 2, stderr);
  const { night, runs, headline } = JSON.parse(stdout) as SuiteRun;
  assert.equal(headline, "steady on ts: A read was stale (and 1 more); 0 of 2 passed, 1 failed, 1 inconclusive");
  assert.deepEqual(
    runs.map(({ report }) => report),
    [1, 2].map((number) => join(night, `machine-${number}`, "run-1", "report.html")),
  );
  for (const { report } of runs) assert.equal(readFileSync(join(out, report ?? ""), "utf8"), "a page");
  assert.match(readFileSync(join(out, "index.html"), "utf8"), /href="[^"]*machine-2\/run-1\/report\.html"/);
});

test("what is no night of the same suite is refused before anything is written", async (t) => {
  const [a, other] = [await machine(t, "own", {}), await machine(t, "other", {})];
  const out = join(a, "merged");
  for (const [folders, line] of [
    [[a, a], /stands here twice/],
    [[a, other], /a night of other by faultline 1, and .* has a night of own/],
    [[a, join(a, "nowhere")], /no night has ended there/],
  ] as const) {
    const { code, stderr } = await faultline("merge", ...folders, "--out", out);
    assert.equal(code, 64, stderr);
    assert.match(stderr, line);
  }
  assert.equal(existsSync(out), false);
});

test("an older result does not stand in for a shard whose latest run was interrupted", async (t) => {
  const place = nights(t);
  place.startMs = Date.now();
  const suite = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\n");
  await place.night(suite, () => ({}));
  await place.night(suite, (_, __, stop) => {
    stop("SIGTERM");
    return { exitCode: 143 };
  });
  const { code, stdout } = await faultline("merge", place.reports, "--out", join(place.reports, "merged"));
  assert.equal(code, 3);
  assert.match(stdout, /^INCONCLUSIVE .* is stale: the later run \S+ has not finished/);
});
