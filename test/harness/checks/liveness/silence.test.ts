/** Whom the silence of TCP after a blackhole excuses, and where that stops. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { faultEffects } from "../../../../src/harness/apps/metrics/holds.ts";
import { disruptionsOf } from "../../../../src/harness/checks/liveness/disruptions.ts";
import type { Consequence } from "../../../../src/harness/model/consequence.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";

const MEMBERS = ["n1", "n2", "n3"];

/** A fault from 10 s to 40 s. */
function fault(consequence: Consequence, silence: object = { silenceNs: 30e9 }): readonly RunEvent[] {
  return [
    { atNs: 10e9, kind: "fault-injected", fault: "f", members: ["n1"], description: "", consequence },
    { atNs: 40e9, kind: "fault-healed", fault: "f", ...silence },
  ] as readonly RunEvent[];
}

/** The members whose errors count at this time, with a recovery time of 10 s. */
function judgedAt(events: readonly RunEvent[], seconds: number): readonly string[] {
  const { exempt, excused } = disruptionsOf(events, MEMBERS, [], 10e9);
  const atNs = seconds * 1e9;
  return MEMBERS.filter((member) => !exempt.touches(atNs, atNs) && !excused.get(member)?.touches(atNs, atNs));
}

test("after a blackhole between members, the recovery time begins when the silence ends", () => {
  assert.deepEqual(judgedAt(fault({ members: ["n1"] }), 35), ["n2", "n3"]);
  assert.deepEqual(judgedAt(fault({ members: ["n1"] }), 79), []);
  assert.deepEqual(judgedAt(fault({ members: ["n1"] }), 81), MEMBERS);
  assert.deepEqual(judgedAt(fault({ members: ["n1"] }, {}), 51), MEMBERS);
});

test("the silence of one member's clients excuses only that member", () => {
  assert.deepEqual(judgedAt(fault({ clients: ["n1"] }), 51), ["n2", "n3"]);
  assert.deepEqual(judgedAt(fault({ clients: ["n1"] }), 79), ["n2", "n3"]);
  assert.deepEqual(judgedAt(fault({ clients: ["n1"] }), 81), MEMBERS);
});

test("the silence of an application excuses that application, and lengthens no recovery of the store", () => {
  const kill = [
    { atNs: 41e9, kind: "fault-injected", fault: "k", members: ["n2"], consequence: { members: ["n2"] } },
    { atNs: 42e9, kind: "fault-healed", fault: "k" },
  ] as unknown as readonly RunEvent[];
  assert.deepEqual(judgedAt([...fault({}), ...kill], 53), MEMBERS);
  assert.equal(faultEffects(fault({}))[0]?.endNs, 70e9);
});
