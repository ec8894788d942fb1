/** `run` on a plan that names its links by roles, and whose abandoned leases outlive the load. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { readVerdict } from "../../src/harness/stored/run-files.ts";
import { Workspace } from "../support/faultline.ts";

const PLAN = `
name: link-roles
seed: 1
leases: { count: 1, ttl: 30s, keepAliveEvery: 1s, abandonedTtl: 6s }
phases: [{ name: steady, open: { ratePerSecond: 30 }, duration: 3s, mix: { put: 1 } }]
faults:
  - { cut-link: { between: follower/follower }, at: 0s, duration: 1s }
  - { packet-loss: { between: leader/follower, percent: 20 }, at: 1s, duration: 2s }
`;

test("the result names the members that the roles chose, and the run waits for the abandoned lease", async (t) => {
  const workspace = new Workspace(PLAN);
  t.after(() => workspace.remove());
  const { code, stdout, stderr } = await workspace.run().ended;
  const output = stdout + stderr;
  equal(code, 0, output);
  const followers = /follower (n\d) cut off from follower (n\d)/.exec(output)?.slice(1) ?? [];
  const leader = /between leader (n\d) and follower n\d/.exec(output)?.[1];
  deepEqual([...followers, leader].sort(), ["n1", "n2", "n3"], output);
  match(output, /waiting up to 31 s for an abandoned lease to expire \(TTL 6 s\)/);
  const { checks } = readVerdict(workspace.runs()[0] as string);
  match(checks.find(({ check }) => check === "lease")?.summary ?? "", /1 lease expired, none of them early/);
});
