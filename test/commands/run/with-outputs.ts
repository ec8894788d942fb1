/** Runs a plan on a server with a deliberate bug, with every output for CI. */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Workspace } from "../../support/faultline.ts";

export const PUTS = `
name: puts
members: 1
clients: { deadline: 900ms }
phases:
  - { name: steady, open: { ratePerSecond: 200 }, duration: 2s, mix: { put: 1, get-linearizable: 1 } }
thresholds: [put.steady.p50 < 1s]
`;

export function startWithOutputs(workspace: Workspace, target: string, seed = "1") {
  const junit = join(workspace.folder, "junit.xml");
  const bencher = join(workspace.folder, "bencher.json");
  const perfdash = join(workspace.folder, "perfdash.json");
  const outputs = ["--verbose", "--junit", junit, "--github", `--bencher=${bencher}`, `--perfdash=${perfdash}`];
  const command = workspace.run("--target", target, "--seed", seed, ...outputs);
  const result = async () => {
    const { code, stdout, stderr } = await command.ended;
    const folder = workspace.runs()[0] as string;
    assert.ok(existsSync(join(folder, "report.html")), stderr);
    const page = readFileSync(join(folder, "report.html"), "utf8");
    return { code, stdout, stderr, folder, page, junit: readFileSync(junit, "utf8"), bencher, perfdash };
  };
  return { command, result };
}
