/** The result's table stays aligned if a phase's name has wide characters. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Workspace } from "../../support/faultline.ts";

test("a phase with a Japanese name does not shift the columns", async (t) => {
  const phase = { open: { ratePerSecond: 50 }, duration: "500ms", mix: { put: 1 } };
  const phases = ["書き込み", "ordinary"].map((name) => ({ name, ...phase }));
  const workspace = new Workspace(JSON.stringify({ name: "wide", members: 1, phases }));
  t.after(() => workspace.remove());
  const { stdout } = await workspace.run().ended;
  // Each of the four characters takes two columns, so both names are eight wide.
  const gaps = phases.map(({ name }) => new RegExp(`^${name}( +)put `, "m").exec(stdout)?.[1].length);
  assert.ok(gaps[0] > 0, stdout);
  assert.equal(gaps[0], gaps[1], stdout);
});
