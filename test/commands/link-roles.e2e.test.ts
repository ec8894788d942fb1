/** `run` on a plan that names its links by roles, and whose abandoned leases outlive the load. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { readEvents, readVerdict } from "../../src/harness/stored/run-files.ts";
import { Workspace } from "../support/faultline.ts";
import { assertShows } from "../support/shown.ts";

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
  const [folder] = workspace.runs();
  const [cut, loss] = readEvents(folder).filter((event) => event.kind === "fault-injected");
  assertShows(output, cut.description, loss.description);
  const followers = [...cut.description.matchAll(/follower (n\d)/g)].map(([, member]) => member);
  const leader = /leader (n\d).*follower n\d/.exec(loss.description)?.[1];
  deepEqual([...followers, leader].sort(), ["n1", "n2", "n3"], output);
  match(output, /\b31 s\b.*\b6 s\b/, "the progress names the longest wait and the TTL");
  const { verdict, summary } = readVerdict(folder).checks.find(({ check }) => check === "lease");
  equal(verdict, "valid");
  match(summary, /\b1 [a-z ]*\bexpired\b/);
});
