/** Accepting a failure never accepts what it left untested: whole suites, with the lines that they print. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { faultline, Workspace } from "../../../support/faultline.ts";
import { nightlyTest } from "../../../support/nightly.ts";

/** Runs a suite of one entry, and asserts its exit code. `lines` are those that would accept its failures. */
async function suite(t: TestContext, mutant: string, entry: object, known: readonly string[], expectedCode: number) {
  const place = new Workspace(
    JSON.stringify({ name: "gate", budget: "20m", targets: [`mutant:${mutant}`], plans: [entry] }),
  );
  t.after(() => place.remove());
  const file = join(place.folder, "known.yaml");
  writeFileSync(file, known.join("\n"));
  const options = ["--seed", "1", "--out", place.reports, ...(known.length === 0 ? [] : ["--known", file])];
  const { code, stdout, stderr } = await faultline("suite", place.plan, ...options);
  assert.equal(code, expectedCode, stderr + stdout);
  return { text: stdout.replaceAll(/\s+/g, " "), lines: [...(stdout.match(/- \{ target: .*/g) ?? [])] };
}

function durability(...changes: string[]): object {
  return { plan: "durability", set: { "faults.0.change-and-restart.changes": changes, "phases.1.duration": "1s" } };
}

nightlyTest(
  "the line for bug 21736 warns of the untested changes, and does not accept a deleted user's login",
  async (t) => {
    const mutant = "update-and-login";
    const { lines } = await suite(t, mutant, durability("members"), [], 2);
    assert.match(lines.join(), /class: wrong member list \(member is voter after MemberUpdate\)/);
    const accepted = await suite(t, mutant, durability("members", "compaction"), lines, 0);
    assert.match(accepted.text, /\(known; class: wrong member list \(member is voter after MemberUpdate\)\)/);
    assert.match(accepted.text, /\b3 \D*6 .*\(MemberRemove of a learner, MemberPromote, /);
    const failed = await suite(t, mutant, durability("members", "auth"), lines, 2);
    assert.match(failed.lines.join(), /wrong auth store \(latest password of user is accepted after UserDelete\)/);
    assert.doesNotMatch(failed.lines.join(), /member list/);
  },
);

nightlyTest("an entry that stops early at a known failure is KNOWN, and names what did not run", async (t) => {
  const set = { "epochs.every": "2s", "faults.0.at": "4m", "faults.1.at": "5m", "faults.2.at": "6m" };
  const line = "- { target: mutant:watch-twice, plan: soak, check: watch, rule: [Unique, Ordered] }";
  const { text } = await suite(t, "watch-twice", { plan: "soak", rate: 50, duration: "10m", set }, [line], 0);
  assert.match(text, /1 known/);
  assert.match(text, /: the last .* of the load, the fault /);
});
