/** `faultline compare` against deliberately broken builds: each fails, with the cause in the first line. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { after, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import type { Comparison } from "../../../src/harness/bench/compare/comparison.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { findReal } from "../../toxiproxy/servers.ts";

const workspace = new Workspace();
after(() => workspace.remove());

function file(path: string, text: string): string {
  mkdirSync(join(workspace.folder, path, ".."), { recursive: true });
  writeFileSync(join(workspace.folder, path), text);
  return join(workspace.folder, path);
}

const PHASES = "phases: [{ name: steady, open: { ratePerSecond: 40, arrivals: even }, duration: 1s, mix: { put: 1 } }]";
// The plan has no `keys`, so that it tests the sync probe next to the default key prefix.
const PLAN = file("plan.yaml", `name: short\nmembers: 1\n${PHASES}\n`);
// A closed loop has no rate to fit to the build. With a rate, a slow host would get one more capacity run on these
// keys, and the builds below would break in that run instead of the safety run.
const SAFETY = file(
  "safety.yaml",
  `name: safety
members: 1
keys: { prefix: safety/ }
phases: [{ name: steady, closed: { concurrency: 12 }, duration: 500ms, mix: { put: 1 } }]
`,
);

/**
 * Builds a package whose server runs `onPut`, a function body that may return a response, before each put. `once()` is
 * true only in the first process that calls it, so a repeated run would pass; in later processes `startedLater` is
 * true. `inSafetyRun` recognizes the safety run by its keys.
 */
function brokenBuild(name: string, onPut: string): string {
  file(`${name}/package.json`, JSON.stringify({ name: "faultline", version: "0.0.1", type: "module" }));
  file(
    `${name}/dist/src/etcd/main.js`,
    `import { existsSync, mkdirSync } from "node:fs";
    import { serve } from ${JSON.stringify(pathToFileURL(resolve("dist/src/etcd/server/process.js")))};
    const marker = ${JSON.stringify(join(workspace.folder, name, "once"))};
    const startedLater = existsSync(marker);
    const once = () => !startedLater && (mkdirSync(marker, { recursive: true }), true);
    const onPut = (inSafetyRun) => { ${onPut} };
    serve(process.argv.slice(2), process.env, {
      requests: (real) => ({
        ...Object.fromEntries(["range", "deleteRange", "txn", "compact"].map((name) => [name, real[name].bind(real)])),
        put: (request, caller) => onPut(Buffer.from(request.key).includes("safety/")) ?? real.put(request, caller),
      }),
    });`,
  );
  return `ts=${join(workspace.folder, name)}`;
}

/** Compares `b` with ts. Asserts exit code 1, the cause in the first line, and a failure in the JUnit file. */
async function failing(name: string, b: string, cause: RegExp, proof?: RegExp): Promise<Comparison> {
  const [out, junit] = [join(workspace.folder, `${name}-out`), join(workspace.folder, `${name}.xml`)];
  const short = ["--plan", PLAN, "--safety-plan", SAFETY, "--duration", "1s", "--budget", "8m", "--seed", "7"];
  const { code, stdout, stderr } = await faultline(
    "compare",
    "ts",
    b,
    ...short,
    "--label",
    name,
    "--out",
    out,
    "--junit",
    junit,
  );
  assert.equal(code, 1, stderr + stdout);
  const [first = ""] = /^FAIL .*/m.exec(stdout) ?? [];
  assert.match(first, /^FAIL {2}/);
  assert.match(first, cause);
  if (proof !== undefined) assert.match(stdout, proof);
  assert.match(readFileSync(junit, "utf8"), /failures="[1-9]/);
  const folder = /^report {3}(.*)\/report\.html$/m.exec(stdout)?.[1] ?? assert.fail(stdout);
  const comparison = JSON.parse(readFileSync(join(folder, "comparison.json"), "utf8")) as Comparison;
  assert.deepEqual([comparison.exitCode, comparison.outcome.status, comparison.label], [1, "FAIL", name]);
  return comparison;
}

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
  assert.match(stdout, /^FAIL {2}capacity run of mutant:ignore-compares: Consistency violation \(linearizable\)/m);
  const kept = /report: (.*)\/report\.html/.exec(stdout)?.[1] ?? assert.fail(stdout);
  assert.equal((await faultline("check", kept)).code, 2);
});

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

  test("rejects every put", async () => {
    const b = brokenBuild("rejects", 'return { code: 13, message: "etcdserver: internal error" };');
    await failing("rejects", b, /capacity run of ts=\S+: Liveness failure: 100 % of put requests failed/);
  });

  test("crashes in its first safety run only", async () => {
    const b = brokenBuild(
      "crashes",
      'if (inSafetyRun && once()) { console.error("panic: out of luck"); process.exit(2); }',
    );
    const { pairs } = await failing("crashes", b, /safety run of ts=\S+: n1 crashed \(out of luck\)/);
    assert.deepEqual(pairs, []);
  });

  test("crashes in a pair, after a good safety run", async () => {
    const b = brokenBuild("late", "if (inSafetyRun) once(); else if (startedLater) process.exit(2);");
    const { b: build } = await failing("late", b, /pair 1, run of ts=\S+: n1 crashed \(exit code 2\)/);
    assert.equal(build.promises.verdict, "kept");
  });
});
