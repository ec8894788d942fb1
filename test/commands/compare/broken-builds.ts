/** Short comparisons with builds that are broken on purpose, in a workspace that is removed after the last test. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { after } from "node:test";
import { pathToFileURL } from "node:url";
import type { Comparison } from "../../../src/harness/bench/compare/comparison.ts";
import { comparisonDocument } from "../../../src/harness/bench/compare/document.ts";
import type { FailureKind } from "../../../src/harness/model/outcome.ts";
import { withShortTargets } from "../../../src/harness/report/document/result.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";

export const workspace = new Workspace();
after(() => workspace.remove());

export function file(path: string, text: string): string {
  mkdirSync(join(workspace.folder, path, ".."), { recursive: true });
  writeFileSync(join(workspace.folder, path), text);
  return join(workspace.folder, path);
}

export const PHASES =
  "phases: [{ name: steady, open: { ratePerSecond: 40, arrivals: even }, duration: 1s, mix: { put: 1 } }]";
// The plan has no `keys`, so that it tests the sync probe next to the default key prefix.
const PLAN = file("plan.yaml", `name: short\nmembers: 1\n${PHASES}\n`);
// A closed loop has no rate to fit to the build. With a rate, a slow host would get one more capacity run on these
// keys, and the builds below would break in that run instead of the safety run.
export const SAFETY = file(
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
export function brokenBuild(name: string, onPut: string): string {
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

/** Compares `b` with ts. Asserts exit code 1, a first reason of that kind, and a failure in the JUnit file. */
export async function failing(
  name: string,
  b: string,
  kind: FailureKind,
): Promise<Comparison & { readonly stdout: string }> {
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
  assert.match(readFileSync(junit, "utf8"), /failures="[1-9]/);
  const folder = /^report {3}(.*)\/report\.html$/m.exec(stdout)?.[1] ?? assert.fail(stdout);
  const comparison = JSON.parse(readFileSync(join(folder, "comparison.json"), "utf8")) as Comparison;
  assert.deepEqual([comparison.exitCode, comparison.outcome.status, comparison.label], [1, "FAIL", name]);
  assert.equal(comparison.outcome.reasons[0].kind, kind, stdout);
  // The file lacks the flame graph that a page of the diagnosis needs.
  const { headline } = withShortTargets(comparisonDocument({ ...comparison, diagnosis: undefined }));
  assertShows(/^FAIL {2}.*/m.exec(stdout)[0], headline);
  return { ...comparison, stdout };
}
