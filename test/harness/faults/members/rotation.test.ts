/** Which member a fault's next request goes to, and for which members the fault waits. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { Rotation } from "../../../../src/harness/faults/members/rotation.ts";

const MEMBERS = ["n1", "n2", "n3", "n4", "n5"];

/** The probe of a member that is `away` hangs until `timeOut` is called. */
function rotationWithout(...names: string[]) {
  const away = new Set(names);
  const hanging: (() => void)[] = [];
  const serves = (member: string) =>
    new Promise<boolean>((resolve) => (away.has(member) ? hanging.push(() => resolve(false)) : resolve(true)));
  const timeOut = async () => {
    await setImmediate();
    for (const fail of hanging.splice(0)) fail();
    await setImmediate();
  };
  const rotation = new Rotation({
    members: () => MEMBERS,
    serves,
    polling: { clock: nodeClock, intervalMs: 0, timeoutMs: 0 },
  });
  const turns = async (count: number) => {
    const chosen = [];
    while (chosen.length < count) chosen.push(await rotation.next());
    return chosen.join(" ");
  };
  return { rotation, away, hanging, timeOut, turns };
}

test("members that serve take turns", async () => {
  assert.equal(await rotationWithout().turns(7), "n1 n2 n3 n4 n5 n1 n2");
});

test("members that are away cost one timeout together, and get their turns again once they are back", async () => {
  const { away, hanging, timeOut, turns } = rotationWithout("n1", "n2");
  const first = turns(1);
  await timeOut();
  assert.equal(await first, "n3");
  assert.equal(await turns(6), "n4 n5 n3 n4 n5 n3");
  assert.equal(hanging.length, 2, "each has one probe under way");
  away.delete("n1");
  await timeOut();
  assert.equal(await turns(4), "n4 n5 n1 n3");
});

test("if no member serves, the task waits for the first that does", async () => {
  const { away, timeOut, turns } = rotationWithout(...MEMBERS);
  const first = turns(1);
  await setImmediate();
  away.delete("n4");
  await timeOut();
  assert.equal(await first, "n4");
});

test("if that wait is in vain, the members take turns without further waits", async () => {
  const { timeOut, turns } = rotationWithout(...MEMBERS);
  const first = turns(1);
  await timeOut();
  await timeOut();
  assert.equal(await first, "n1");
  assert.equal(await turns(2), "n2 n3");
});

test("a task for every member gets those that serve, and waits for the others only once", async () => {
  const { rotation, timeOut } = rotationWithout("n2");
  const first = rotation.serving();
  await timeOut();
  for (const serving of [await first, await rotation.serving()]) assert.deepEqual(serving, ["n1", "n3", "n4", "n5"]);
});
