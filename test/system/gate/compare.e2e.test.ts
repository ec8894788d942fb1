/** `faultline compare` against builds that fail only in the measured pairs, or by timeouts. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { safetySubject } from "../../../src/harness/bench/compare/safety.ts";
import { unsynced } from "../../../src/harness/bench/compare/syncs.ts";
import { roundTripWarning } from "../../../src/harness/model/round-trip-warning.ts";
import { brokenBuild, failing, file, PHASES, SAFETY, workspace } from "../../commands/compare/broken-builds.ts";
import { faultline } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { assertShows } from "../../support/shown.ts";
import { findReal } from "../../toxiproxy/servers.ts";

nightlyTest("a comparison warns for each build of a round trip that Shopify's proxy rounds to 0", async (t) => {
  const real = await findReal();
  if (typeof real === "string") return t.skip(real);
  process.env["TOXIPROXY_SERVER"] = real.command[0];
  const zones = file(
    "zones.yaml",
    `name: zones\nmembers: 2\nproxy: toxiproxy\ntopology: { sites: [a, b], rtt: 0.4ms }\n${PHASES}\n`,
  );
  const short = ["--plan", zones, "--safety-plan", SAFETY, "--duration", "1s", "--budget", "8m", "--seed", "7"];
  // The slow build ends the comparison after few pairs.
  const { code, stdout, stderr } = await faultline(
    "compare",
    "ts",
    "mutant:high-latency",
    ...short,
    "--out",
    workspace.reports,
  );
  assert.equal(code, 1, stderr + stdout);
  const warning = roundTripWarning([{ requestedMs: 0.4, measuredMs: 0 }], "toxiproxy");
  for (const build of ["ts", "mutant:high-latency"]) assertShows(stdout, `${build}: ${warning}`);
});

// This test is in the tier `gate`, because the flushes of other tests can hide the lack of syncs.
test("a build that skips its syncs fails before any pair is measured", async () => {
  const options = ["--duration", "4s", "--seed", "7", "--out", workspace.reports];
  const { code, stdout, stderr } = await faultline("compare", "mutant:skip-sync", "ts", ...options, "--json");
  assert.equal(code, 2, stderr + stdout);
  const { headline, a, pairs } = JSON.parse(stdout);
  assertShows(headline, "mutant:skip-sync", unsynced(a.promises));
  assert.deepEqual(pairs, []);
});

// The runs mostly wait, so two at a time cost no accuracy.
describe("compare fails a build that", { concurrency: 2 }, () => {
  nightlyTest("hangs in its first safety run only", async () => {
    const b = brokenBuild("hangs", "if (inSafetyRun && once()) return new Promise(() => {});");
    const { pairs, outcome, b: build } = await failing("hangs", b, "liveness");
    const [{ subject, outages }] = outcome.reasons;
    assert.match(outages[0].what, /put|writes/);
    assert.deepEqual([subject, pairs], [safetySubject(build.target), []]);
  });

  test("has a hundred times the latency", async () => {
    const { pairs, judged, diagnosis, stdout } = await failing("slow", "mutant:high-latency", "regression");
    assert.ok(
      judged.some(({ figure, decision, median }) => /\.p50$/.test(figure) && decision === "fail" && median > 1),
      stdout,
    );
    assert.match(stdout, /^ +\S.* \+20 % +FAIL$/m);
    assert.ok(pairs.length <= 10, `${pairs.length} pairs`);
    assert.ok(diagnosis?.server, `one more pair was run: ${diagnosis?.notes}`);
    assert.equal(Math.max(...judged.map((limit) => limit.pairs)), pairs.length);
  });

  nightlyTest("has a tenth of the capacity", async () => {
    const { judged, stdout } = await failing("narrow", "mutant:low-capacity", "regression");
    assert.equal(judged.find(({ figure }) => figure.endsWith(".capacity")).decision, "fail", stdout);
    assert.match(stdout, /^ +\S.* -[\d.]+ % .* -20 % +FAIL$/m);
  });

  test("crashes in a pair, after a good safety run", async () => {
    const b = brokenBuild("late", "if (inSafetyRun) once(); else if (startedLater) process.exit(2);");
    const { b: build, headline } = await failing("late", b, "crash");
    assert.match(headline, /\b1\b.*ts=\S+ n1\b.*\b2\b/);
    assert.equal(build.promises.verdict, "kept");
  });
});
