/** `faultline compare` against builds that fail only in the measured pairs, or by timeouts. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { brokenBuild, failing, file, PHASES, SAFETY, workspace } from "../../commands/compare/broken-builds.ts";
import { faultline } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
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
  for (const build of ["ts", "mutant:high-latency"])
    assert.ok(stdout.includes(` ${build}: Round trips between sites took 0 ms instead of 0.4 ms`), stdout);
});

// This test is in the tier `gate`, because the flushes of other tests can hide the lack of syncs.
test("a build that skips its syncs fails before any pair is measured", async () => {
  const options = ["--duration", "4s", "--seed", "7", "--out", workspace.reports];
  const { code, stdout, stderr } = await faultline("compare", "mutant:skip-sync", "ts", ...options);
  assert.equal(code, 2, stderr + stdout);
  assert.match(stdout, /^FAIL {2}mutant:skip-sync acknowledges puts before they are synced: /m);
  assert.doesNotMatch(stderr, /pair 1 of/);
});

// The runs mostly wait, so two at a time cost no accuracy.
describe("compare fails a build that", { concurrency: 2 }, () => {
  nightlyTest("hangs in its first safety run only", async () => {
    const b = brokenBuild("hangs", "if (inSafetyRun && once()) return new Promise(() => {});");
    const { pairs } = await failing("hangs", b, /safety run of ts=\S+: Liveness failure: .*(put|writes)/);
    assert.deepEqual(pairs, []);
  });

  test("has a hundred times the latency", async () => {
    const { pairs, judged, diagnosis } = await failing(
      "slow",
      "mutant:high-latency",
      /mutant:high-latency (has|uses) (about )?\d.* ts( \(.* to .*\))?; the limit is /,
      /^ +median latency .* times .* \+20 % +FAIL$/m,
    );
    assert.ok(pairs.length <= 10, `${pairs.length} pairs`);
    assert.ok(diagnosis?.server, `one more pair was run: ${diagnosis?.notes}`);
    assert.equal(Math.max(...judged.map((limit) => limit.pairs)), pairs.length);
  });

  nightlyTest("has a tenth of the capacity", async () => {
    await failing(
      "narrow",
      "mutant:low-capacity",
      /mutant:low-capacity (has|uses) (about )?\d.* ts( \(.* to .*\))?; the limit is /,
      /^ +capacity .* -[\d.]+ % .* -20 % +FAIL$/m,
    );
  });

  test("crashes in a pair, after a good safety run", async () => {
    const b = brokenBuild("late", "if (inSafetyRun) once(); else if (startedLater) process.exit(2);");
    const { b: build } = await failing("late", b, /pair 1, run of ts=\S+: n1 crashed \(exit code 2\)/);
    assert.equal(build.promises.verdict, "kept");
  });
});
