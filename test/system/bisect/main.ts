/**
 * Real builds and bisections, for `.ci/nightly`. The arguments are a folder for the results, and one of the `PROOFS`.
 * Each fails by chance about once in a hundred times, which is the error rate of `bisect`.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { LOST_WRITE, plantBugs, SLOW_FUNCTION, WASTED_CPU } from "./planted.ts";
import "../../support/no-downloads.ts";

const [out = "", proof = ""] = process.argv.slice(2);
const PLAN = "test/system/bisect/plan.yaml";
/** A release without bundles, and one whose bundler has no --servers. */
const OLD_COMMITS = ["2d1094b", "4da1c54c"];

/** Returns the JSON of a command, which must exit with `code`. */
function faultline(code: number, ...args: readonly string[]) {
  const { status, stdout } = spawnSync(process.execPath, ["dist/src/main.js", ...args, "--out", out, "--json"], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
    maxBuffer: 2 ** 26,
  });
  assert.equal(status, code, stdout);
  return JSON.parse(stdout);
}

function planted(revision: string): string {
  const root = join(out, "planted");
  if (!existsSync(root)) plantBugs(root);
  return `ts@git:${root}#${revision}`;
}

const bisectPlanted = (code: number, bad: string, ...args: readonly string[]) =>
  faultline(code, "bisect", PLAN, "--good", planted("first"), "--bad", planted(bad), ...args);

const PROOFS: Readonly<Record<string, () => void>> = {
  build() {
    faultline(0, "run", PLAN, "--target", planted("first"));
  },
  "old-commits"() {
    for (const commit of OLD_COMMITS) faultline(0, "run", PLAN, "--target", `ts@git:.#${commit}`);
  },
  failure() {
    const { folder } = bisectPlanted(3, "main", "--budget", "15s");
    const { text } = bisectPlanted(0, "main", "--resume", folder);
    assert.match(text, new RegExp(`^the first bad commit is \\w+ ${LOST_WRITE.subject} `));
  },
  cpu() {
    const load = ["--duration", "10s", "--set", "phases.steady.open.ratePerSecond=500"];
    // The bisection of a metric refuses an end that loses writes.
    const { text, diagnosis } = bisectPlanted(0, "last-correct", "--limit", "request.steady.cpu +5%", ...load);
    assert.match(text, new RegExp(`^the first bad commit is \\w+ ${WASTED_CPU.subject} `));
    assert.equal(diagnosis.server.profile.functions[0].name, SLOW_FUNCTION);
  },
  cost() {
    const ends = ["--good", "etcd@3.5.12", "--bad", "etcd@3.5.14"];
    const { text } = faultline(0, "bisect", "costs", ...ends, "--limit", "cost.keepalive.peer-bytes 1.5x");
    assert.match(text, /^the first bad release is 3\.5\.13 /);
  },
  release() {
    const { text } = faultline(0, "bisect", "bugs/etcd-14571", "--bad", "etcd@3.5.5", "--good", "etcd@3.5.7");
    assert.match(text, /^the first fixed release is 3\.5\.6 /);
  },
};

assert.ok(Object.hasOwn(PROOFS, proof), `expected a folder, and one of ${Object.keys(PROOFS).join(", ")}`);
PROOFS[proof]?.();
