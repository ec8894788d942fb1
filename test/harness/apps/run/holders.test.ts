/** The wait for one holder after the load, in logical time. */
import { equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import type { Leads } from "../../../../src/harness/apps/model/checks.ts";
import { awaitHolders } from "../../../../src/harness/apps/run/holders.ts";
import { awaitStepDown, outlastLease } from "../../../../src/harness/apps/run/lease-expiry.ts";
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
  const resumed = {
    ...rig.context,
    records: rig.recorder.records,
    caughtUp: () => rig.recorder.caughtUp(),
    nowNs: rig.context.journal.nowNs,
  };
  for (const instance of [FIRST, SECOND]) rig.print(instance, "leading");
  await rig.time.run(awaitStepDown(resumed));
  equal(rig.time.clock.nowMs, 4500);
  rig.print(FIRST, "down");
  await rig.time.run(awaitStepDown(resumed));
  equal(rig.time.clock.nowMs, 4500);
});

/** Cuts off a probed holder, whose lease ends at once. `reactions` are its next probes or events, one a second. */
async function cutOff(...reactions: ("leading" | "following" | "fails" | "exits" | "freezes")[]): Promise<void> {
  const { recorder, time, context } = new Rig({ leads: LEADS, probe: { command: ["p"] } });
  const { nowNs, note } = context.journal;
  const probe = (instance: string, output: string): void =>
    recorder.probed(instance, { startNs: nowNs(), code: output === "fails" ? 7 : 0, output });
  const lease = { instance: FIRST, lease: "1", ttlMs: 1000 };
  recorder.add({ kind: "lease-granted", ...lease });
  for (const instance of [FIRST, FIRST]) probe(instance, "leading");
  await time.run(time.sleep(1000));
  recorder.add({ kind: "lease-ended", ...lease, by: "expiry", renewedNs: 0, earliestNs: nowNs() });
  for (const instance of [SECOND, SECOND]) probe(instance, "leading");
  const react = async (): Promise<void> => {
    for (const reaction of reactions) {
      await time.sleep(1000);
      if (reaction === "freezes") recorder.add({ kind: "paused", instance: FIRST });
      else if (reaction !== "exits") probe(FIRST, reaction);
      else recorder.add({ kind: "exited", instance: FIRST, code: 1, signal: null, planned: false });
    }
  };
  const seen = {
    records: recorder.records,
    caughtUp: () => recorder.caughtUp(),
    isSilentSince: recorder.isSilentSince.bind(recorder),
  };
  const fault = { ...context, ...seen, instances: [FIRST], sinceNs: nowNs(), nowNs, note };
  await time.run(Promise.all([outlastLease(fault), react()]));
}

test("a fault that outlasts a lease is unverified if failing or hanging probes hide what the holder did", async () => {
  const unseen = /w-n1 stopped answering its probe/;
  await rejects(cutOff("fails", "fails"), unseen);
  await rejects(cutOff("leading", "fails"), unseen);
  await rejects(cutOff(), unseen);
  await cutOff("fails", "following");
  await cutOff("following", "fails");
  await cutOff("fails", "exits");
  await cutOff("freezes");
  await cutOff("leading", "leading", "leading", "leading");
});
