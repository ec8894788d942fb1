/** What the liveness check makes of a store that refuses writes after a fault has disarmed its NOSPACE alarm. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DELAY, FLOOR, MAINTENANCE } from "../../../../src/harness/model/consequence.ts";
import { between, evidenceOf, MEMBERS, S } from "./scenario.ts";

const NO_SPACE = "resource exhausted: etcdserver: mvcc: database space exceeded";
const ROOM = 2_000_000;

const during = (fault: string, from: number, to: number, consequence?: object) => [
  { atNs: from * S, kind: "fault-injected", fault, members: [], description: "", consequence },
  { atNs: to * S, kind: "fault-healed", fault },
];

/** The fault `quota` disarms the alarm at 9.9 s. */
function resultOf({ refused = [2, 9.9], disarming = {}, probe = {}, others = [] }) {
  const probed = { startNs: 63 * S, members: MEMBERS, shapes: ["put"], failures: [], dbBytes: ROOM, ...probe };
  const events = [
    ...during("quota", 1, 10, { ...MAINTENANCE, errors: ["no-space"] }),
    { atNs: 9.9 * S, kind: "alarm-disarmed", fault: "quota", roomBelowBytes: ROOM, ...disarming },
    ...others,
    { atNs: 64 * S, kind: "recovery-probed", ...probed },
  ];
  const [{ kind, cause, summary }] = evidenceOf({ put: between(...refused, NO_SPACE), events, hasQuota: true });
  return `${cause ?? kind}: ${summary}`;
}

test("waiver planned-errors stops when the fault quota has disarmed the alarm", () => {
  assert.match(resultOf({}), /^pass: /);
  assert.match(resultOf({ refused: [2, 10] }), /^liveness: .*refused writes for lack of space .* it has room/);
  assert.match(resultOf({ probe: { noSpaceErrors: 3 } }), /^liveness: .*refused writes for lack of space/);
  assert.match(resultOf({ disarming: { isKept: true } }), /^liveness: .*kept its NOSPACE alarm/);
});

test("a store that may be full again is inconclusive, and the result says why", () => {
  const refused = [2, 40];
  assert.match(resultOf({ refused, probe: { dbBytes: ROOM + 1 } }), /^fault-unhealed: .*load may have filled it/);
  assert.match(resultOf({ refused, probe: { dbBytes: undefined } }), /^fault-unhealed: .*size .* is unknown/);
});

test("only a later fault that can raise the alarm or shrink a database explains the refusals", () => {
  const beside = (...others) => resultOf({ refused: [2, 40], others });
  for (const consequence of [MAINTENANCE, FLOOR, { errors: ["no-space"] }, undefined]) {
    assert.match(beside(...during("other", 20, 21, consequence)), /^fault-unhealed: .*fault other may explain/);
    assert.match(beside(...during("other", 5, 11, consequence)), /^fault-unhealed: /);
    assert.match(beside(...during("other", 5, 9, consequence)), /^liveness: /);
  }
  for (const consequence of [DELAY, { members: ["n1"] }])
    assert.match(beside(...during("other", 20, 21, consequence)), /^liveness: /);
});

test("only a fault that can raise the alarm at that moment explains an alarm that is kept", () => {
  const beside = (...others) => resultOf({ disarming: { isKept: true }, others });
  assert.match(beside(...during("other", 5, 11, { errors: ["no-space"] })), /^fault-unhealed: .*fault other/);
  assert.match(beside(...during("other", 20, 21, { errors: ["no-space"] })), /^liveness: /);
  assert.match(beside(...during("other", 5, 11, MAINTENANCE)), /^liveness: /);
});
