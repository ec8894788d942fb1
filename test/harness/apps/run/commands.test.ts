/** `ready`, probed holds and `verify`, with scripted commands in logical time. */
import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import type { Etcd } from "../../../../src/client/app/etcd.ts";
import { holdsOf } from "../../../../src/harness/apps/metrics/holds.ts";
import { runVerify } from "../../../../src/harness/apps/run/commands.ts";
import { Examiner } from "../../../../src/harness/apps/run/examiner.ts";
import { FIRST, gist, Rig, SECOND } from "./rig.ts";

/** Only a view needs the store. */
function examinerOf(rig: Rig): Examiner {
  return new Examiner(rig.context, {} as Etcd, []);
}

test("`ready` waits for every instance, and names one that is late", async () => {
  const printing = new Rig({ ready: { line: "^up", within: "3s" } });
  printing.print(FIRST, "up");
  printing.print(SECOND, "no config");
  await rejects(printing.time.run(examinerOf(printing).start()), /w-n2 was not ready within 3.*"no config"/);
  printing.print(SECOND, "up");
  await printing.time.run(examinerOf(printing).start());

  const asked = new Rig({ ready: { command: ["r"], within: "3s" } });
  asked.answer = (instance, seconds) => (instance === FIRST || seconds >= 5 ? "" : 7);
  await rejects(asked.time.run(examinerOf(asked).start()), /w-n2 .* exited with code 7: refused/);
  await asked.time.run(examinerOf(asked).start());
  ok(asked.time.clock.nowMs >= 5000);
});

async function verified(verify: object, answer: Rig["answer"]): Promise<Rig> {
  const rig = new Rig({ verify });
  rig.answer = answer;
  await rig.time.run(examinerOf(rig).verify());
  return rig;
}

test("a plain `verify` runs once even if it fails, and says what it covered", async () => {
  const rig = await verified(["v"], () => 1);
  deepEqual(rig.commands, [FIRST]);
  match(rig.check("app-verify").summary, /code 1, and ran only for w-n1 of 2 instances/);
});

test("`verify` is not run if a timeout has cut short the wait for a holder or for the views", async (t) => {
  for (const slow of ["leads", "view"]) {
    const rig = new Rig({ verify: ["v"] });
    rig.answer = () => 1;
    t.mock.method(rig.recorder, "hasTimedOut", (setting: string) => setting === slow);
    await rig.time.run(examinerOf(rig).verify());
    deepEqual([rig.commands, gist(rig.check("app-verify"))], [[], "missing-data"]);
  }
});

test("`verify` can run for each instance, and wait up to its limit", async () => {
  const answer: Rig["answer"] = (instance, seconds) => (instance === FIRST || seconds >= 3 ? "" : 1);
  const once = await verified({ command: ["v"], each: true }, answer);
  deepEqual(once.commands, [FIRST, SECOND]);
  match(once.check("app-verify").summary, /for 1 of 2 instances; it printed "refused" for w-n2/);
  const patient = await verified({ command: ["v"], each: true, within: "3s" }, answer);
  equal(gist(patient.check("app-verify")), "valid");
  const hasty = await verified({ command: ["v"], each: true, within: "2s" }, answer);
  equal(gist(hasty.check("app-verify")), "failed verification");
  equal(gist(hasty.check("app-verify", [{ startNs: 0, endNs: 2e9 }])), "host-stall");
});

/** Probes begin at each whole second up to the tenth, and take 0.1 s. */
async function probed(answer: Rig["answer"], script?: (rig: Rig) => Promise<void>, leads: object = {}): Promise<Rig> {
  const rig = new Rig({
    probe: { command: ["p"], every: "900ms" },
    leads: { from: "^leader ?(?<token>\\d*)", token: "token", ...leads },
  });
  rig.answer = answer;
  const examiner = examinerOf(rig);
  await examiner.start();
  await rig.time.run(Promise.all([script?.(rig), rig.time.sleep(10_000)]));
  await rig.time.run(examiner.endProbes());
  rig.recorder.end();
  return rig;
}

/** For each hold, the starts and ends of the times in which it counts, in seconds. */
function actingTimes({ recorder }: Rig): number[][] {
  return holdsOf(recorder.records).map(({ acting }) =>
    acting.flatMap(({ startNs, endNs }) => [startNs / 1e9, endNs / 1e9]),
  );
}

test("a hold counts only between probes that showed it with the same token", async () => {
  const answers = ["leader 1", "", "leader 2", "leader 2", "leader 2", "leader 3", "leader 3", 7, "leader 3"];
  const rig = await probed(
    (instance, seconds) => (instance === FIRST ? (answers[seconds] ?? "") : ""),
    async (running) => running.print(SECOND, "leader 9"),
  );
  deepEqual(actingTimes(rig), [
    [2.1, 4],
    [5.1, 6],
  ]);
});

test("a probed hold survives a pause, and counts up to the last probe before an exit", async () => {
  const rig = await probed(
    (instance, seconds) => (instance === FIRST && seconds !== 2 ? "leader" : 7),
    async ({ recorder, time }) => {
      await time.sleep(2050);
      recorder.add({ kind: "paused", instance: FIRST });
      await time.sleep(450);
      recorder.add({ kind: "resumed", instance: FIRST });
      await time.sleep(2550);
      recorder.add({ kind: "exited", instance: FIRST, code: 0, signal: null, planned: false });
    },
  );
  deepEqual(actingTimes(rig), [[0.1, 2.05, 2.5, 4]]);
});

test("a handover between probes is neither an overlap nor a long gap, but a real one of either fails", async () => {
  const leads = { stepDown: "0s", outputDelay: "0s", within: "500ms" };
  const leading = (until: number, from: number): Promise<Rig> =>
    probed(
      (instance, seconds) => ((instance === FIRST ? seconds <= until : seconds >= from) ? "leader" : ""),
      (rig) => rig.fault("cut", [FIRST], () => rig.time.sleep(4500)),
      leads,
    );
  equal((await leading(4, 4)).check("app-exclusion").verdict, "valid");
  equal(gist((await leading(5, 4)).check("app-exclusion")), "two holders");
  equal((await leading(4, 5)).check("app-failover").verdict, "valid");
  equal(gist((await leading(4, 8)).check("app-failover")), "no holder");
});

test("a holder whose probe fails has not been seen to step down", async () => {
  const wasTested = async (later: string | number): Promise<boolean> => {
    const rig = await probed(
      (instance, seconds) => (instance === FIRST ? (seconds < 4 ? "leader" : later) : ""),
      async ({ recorder, time }) => {
        await time.sleep(3500);
        recorder.add({ kind: "lease-revoked", instance: FIRST, ttlMs: 2000 });
      },
    );
    const { situations = [] } = rig.check("app-exclusion");
    return situations.some(({ tests, arose }) => tests === "stepping down" && arose);
  };
  deepEqual([await wasTested("follower"), await wasTested(7)], [true, false]);
});

test("an instance that answers no probe may be a second holder", async () => {
  const result = (await probed((instance) => (instance === FIRST ? "leader" : 7))).check("app-exclusion");
  equal(gist(result), "missing-data");
  match(result.summary, /w-n2 answered no probe \(the last exited with code 7: refused\)/);
});

test("a probe may answer with indented JSON, whose lines a plain pattern still matches", async () => {
  const answer: Rig["answer"] = (instance) => JSON.stringify({ leader: instance === FIRST }, null, 2);
  for (const from of [{ leader: "true" }, '^  "leader": true$'])
    equal(actingTimes(await probed(answer, undefined, { from, token: undefined })).length, 1);
});

test("output that begins no hold is explained", async () => {
  for (const [leads, output, cause] of [
    [{ from: "^up$" }, "\u001b[32mup\u001b[0m", /without its colour codes/],
    [{ from: "^up$" }, "\u001b[32mother\u001b[0m\n{", /no line matched `leads.from`\.$/],
    [{ from: { role: "up" } }, '{\n  "role": "up"\n}', /indented JSON/],
    [{ from: "up", until: "u" }, "up", /also matched `leads.until`/],
  ] as const) {
    const rig = new Rig({ leads });
    rig.print(FIRST, output);
    match(rig.check("app-exclusion").summary, cause);
  }
  match((await probed(() => "\u001b[1mleader")).check("app-failover").summary, /colour codes/);
});

test("a silent `verify` that fails is described by its exit code", () => {
  const rig = new Rig({ verify: ["v"] });
  rig.recorder.add({ kind: "verified", startNs: 0, code: 3, output: "\n" });
  match(rig.check("app-verify").summary, /; it failed with code 3 and no output\.$/);
});

test("`verify` is told how many revisions a restore has lost", async (t) => {
  const rig = new Rig({ verify: ["v"] });
  const run = t.mock.method(rig.context.apps, "run");
  rig.events.push({ atNs: 0, kind: "cluster-restored", revision: 5, lostWrites: 0, lostRevisions: 7, downtimeNs: 1 });
  await rig.time.run(runVerify(rig.context, { command: ["v"], each: false }));
  deepEqual(run.mock.calls[0]?.arguments[3].environment, { FAULTLINE_LOST_REVISIONS: "7" });
});
