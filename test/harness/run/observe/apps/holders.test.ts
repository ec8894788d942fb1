/** The wait for one holder after the load, in logical time. */
import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Leads } from "../../../../../src/harness/model/app-checks.ts";
import { awaitHolders } from "../../../../../src/harness/run/observe/apps/holders.ts";
import { awaitStepDown } from "../../../../../src/harness/run/observe/apps/lease-expiry.ts";
import { FIRST, gist, Rig, SECOND } from "./rig.ts";

const LEADS = { from: "^leading", until: "^down", within: "5s" };

async function settle({ time, context }: Rig): Promise<void> {
  await time.run(awaitHolders(context, context.app.leads as Leads));
}

test("the run waits for the time to step down, even if a failover has less", async () => {
  const rig = new Rig({ leads: { ...LEADS, stepDown: "20s" } });
  for (const instance of [FIRST, SECOND]) rig.print(instance, "leading");
  await rig.time.run(rig.time.sleep(1));
  await settle(rig);
  equal(gist(rig.check("app-exclusion")), "two holders");
});

test("a long history is read less often", async (t) => {
  const rig = new Rig({ leads: LEADS });
  for (let i = 0; i < 20_000; i++) rig.recorder.add({ kind: "line", instance: FIRST, text: "" });
  const pauses = t.mock.method(rig.context.clock, "after");
  await settle(rig);
  ok(rig.time.clock.nowMs > 5500);
  equal(pauses.mock.callCount(), 6);
});

test("the phase after a pause waits until the former holder has stepped down or is clearly late", async () => {
  const rig = new Rig({ leads: LEADS });
  const resumed = { ...rig.context, records: rig.recorder.records, nowNs: rig.context.journal.nowNs };
  for (const instance of [FIRST, SECOND]) rig.print(instance, "leading");
  await rig.time.run(awaitStepDown(resumed));
  equal(rig.time.clock.nowMs, 4500);
  rig.print(FIRST, "down");
  await rig.time.run(awaitStepDown(resumed));
  equal(rig.time.clock.nowMs, 4500);
});
