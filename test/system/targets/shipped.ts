/**
 * Injects each kind of fault into each role and link of the shipped target files. Arguments: the targets to run
 * (default: all). Needs root, Go, a C compiler and PostgreSQL's programs.
 */

import assert from "node:assert/strict";
import { chmodSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Faultline } from "../../support/faultline.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { assertAllTookEffect, planWith, type Written } from "./runs.ts";

const member = "n1";
const onProcess = (role: string): readonly Written[] => [
  { kill: { member }, role },
  { stop: { member }, role },
  { pause: { member }, role },
  { "cut-clients": { member }, role },
];
const onDisk = (role: string): readonly Written[] => [
  { "power-loss": { member }, role },
  { disk: { is: "slow", member, sync: "20ms" }, role },
  { disk: { is: "full", member }, role },
];
const onLinks: readonly Written[] = [
  { partition: { isolate: member } },
  { latency: { between: "members", member, delay: "5ms" } },
];
/** With its default of NORMAL, SQLite loses acknowledged writes in a power loss. */
const DURABLE = "sqlite://{data}/state.db?_journal_mode=WAL&_busy_timeout=30000&_synchronous=FULL&_txlock=immediate";

const FAULTS: Readonly<Record<string, readonly Written[]>> = {
  kine: [...onProcess("kine"), { latency: { between: "clients", delay: "5ms" } }, ...onDisk("kine")],
  "kine-postgres": [{ kill: { member } }, ...onLinks, ...onProcess("database"), ...onDisk("database")],
  "grpc-proxy": [
    ...onProcess("proxy"),
    ...onLinks,
    { partition: { isolate: "leader" }, role: "etcd" },
    { "power-loss": { member: "follower" }, role: "etcd" },
    { latency: { between: "clients", delay: "5ms" }, role: "etcd" },
  ],
};

const wanted = process.argv.slice(2);
for (const target of wanted.length > 0 ? wanted : Object.keys(FAULTS)) {
  const faults = FAULTS[target];
  assert.ok(faults !== undefined, `${target} is not a shipped target`);
  const folder = temporaryFolder();
  // PostgreSQL runs as another user.
  chmodSync(folder, 0o755);
  const [plan, reports] = [join(folder, "plan.json"), join(folder, "reports")];
  // The stores' known watch bugs have plans of their own, so this run has no watchers.
  const settings = { clients: { watchersPerMember: 0 }, checks: ["linearizable", "converged"] };
  writeFileSync(plan, planWith(faults, 2, 3, { ...settings, flags: target === "kine" ? { endpoint: DURABLE } : {} }));
  const run = new Faultline(["run", plan, "--target", target, "--trust", "--out", reports]);
  run.process.stderr?.pipe(process.stderr);
  const { code, stdout } = await run.ended;
  assert.equal(code, 0, stdout);
  assertAllTookEffect(reports, faults.length);
  console.log(`${target}: ${faults.length} faults took effect, and the run passed`);
  rmSync(folder, { recursive: true });
}
