/** Tests a run whose plan adds a member to the cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readEvents } from "../../../src/harness/stored/run-files.ts";
import { GROW_PLAN, Workspace } from "../../support/faultline.ts";

test("a run in which the cluster grows passes, and ends with only the initial members", async (t) => {
  const place = new Workspace(GROW_PLAN);
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--target", "ts").ended;
  assert.equal(code, 0, stderr + stdout);
  const events = readEvents(place.runs()[0] ?? "");
  const started = events.flatMap((event) => (event.kind === "member-started" ? [event.member] : []));
  assert.deepEqual(started, ["n1", "n2"]);
  const converged = events.find((event) => event.kind === "converged");
  assert.deepEqual(Object.keys(converged?.revisions ?? {}), ["n1"]);
});
