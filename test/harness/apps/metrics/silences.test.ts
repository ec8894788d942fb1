/** Which clients count as silent while a member is disrupted from 10 s to 20 s of 30 s. */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { unexplainedSilences } from "../../../../src/harness/apps/metrics/idle.ts";
import type { ConnectionObserver } from "../../../../src/harness/apps/model/calls.ts";
import { CallScript, ns } from "./script.ts";

const RUNS = 100;
const APP = { name: "w", count: 1, command: ["a"] };

function silencesOf(write: (script: CallScript) => unknown) {
  const script = new CallScript(APP);
  write(script);
  return script.play(30).meters[0].silences;
}

/** Each silence from its start to its end, in whole seconds. */
function found(write: (script: CallScript) => unknown): string {
  return silencesOf(write)
    .map(({ startNs, endNs }) => `${Math.round(startNs / 1e9)}-${Math.round(endNs / 1e9)}`)
    .join();
}

function refused(script: CallScript, from = 10, to = 20): CallScript {
  return script
    .every(2, from, to, (at) => script.at(at, (meter) => meter.connect("n2").ended("other")))
    .at(to, (meter) => meter.connect("n2").reached("grpc"));
}

function calling(script: CallScript, step: number, from: number, to: number): CallScript {
  return script.every(step, from + 0.01, to, (at) => script.call(at, 0.003));
}

const stopping = (script: CallScript, step = 0.05) => calling(calling(script, step, 0, 10), step, 20, 30);

test("calls that stop are a silence only while a connection is refused or hangs", () => {
  const hangingHandshake = (script: CallScript) => script.at(10, (meter) => meter.connect("n2").reached("handshake"));
  const hangingProbe = (script: CallScript) => script.at(10, (meter) => meter.connect("n2").beginCall(null, "probe"));
  const disruptions = [refused, hangingHandshake, hangingProbe, (script: CallScript) => script];
  deepEqual(
    disruptions.map((disruption) => found((script) => stopping(disruption(script)))),
    ["10-20", "10-20", "10-20", ""],
  );
});

test("a slow client, a brief gap and a loss of a fifth are found", () => {
  const everyFifthLost = (script: CallScript) => {
    let i = 0;
    script.every(0.05, 0.01, 30, (at) => (at < 10 || at > 20 || i++ % 5 > 0) && script.call(at, 0.003));
  };
  deepEqual(
    [
      found((script) => stopping(refused(script), 1)),
      found((script) => calling(calling(refused(script, 10, 11), 0.05, 0, 10), 0.05, 11, 30)),
      found((script) => everyFifthLost(refused(script))),
    ],
    ["10-20", "10-11", "10-20"],
  );
});

/** n2 restarts at 10 s and at 14 s, within 350 ms. `timeOf` moves the calls of a schedule of 50 ms, or drops them. */
function missedInRestarts(timeOf: (ms: number) => number | null, latencyAt = (_ms: number) => 0.003): number[] {
  return silencesOf((script) => {
    refused(refused(script, 10, 10.35), 14, 14.35);
    for (let ms = 10; ms < 30_000; ms += 50) {
      const atMs = timeOf(ms);
      if (atMs !== null) script.call(atMs / 1000, latencyAt(ms));
    }
  }).map(({ missingCalls }) => missingCalls);
}

const without =
  (...lost: number[]) =>
  (ms: number) =>
    lost.includes(ms) ? null : ms;

test("single calls that a client on a schedule loses in brief restarts are found", () => {
  const losing = without(10_010, 10_210, 14_110, 14_160);
  const alsoDelayed = (ms: number) => ([10_060, 10_160, 14_210].includes(ms) ? ms + 14 : losing(ms));
  deepEqual(
    [missedInRestarts(losing), missedInRestarts(alsoDelayed)],
    [
      [1, 1, 2],
      [1, 1, 2],
    ],
  );
});

test("a gap in a brief restart is no silence if it has another explanation", () => {
  const delayed = (ms: number) => (ms === 10_110 || ms === 14_110 ? ms + 48 : ms);
  const shifted = (ms: number) => ms + (ms > 10_100 ? 75 : 0) + (ms > 14_000 ? 75 : 0);
  const slow = (ms: number) => (ms === 10_060 || ms === 14_060 ? 0.06 : 0.003);
  deepEqual(
    {
      once: missedInRestarts(without(10_110)),
      withoutDisruption: missedInRestarts(without(9110, 12_110)),
      madeUpFor: missedInRestarts(delayed),
      outOfStep: missedInRestarts(shifted),
      afterSlowCall: missedInRestarts(without(10_110, 14_110), slow),
    },
    { once: [], withoutDisruption: [], madeUpFor: [], outOfStep: [], afterSlowCall: [] },
  );
});

test("a client that used only the member that fails may skip calls while it turns to another", () => {
  const turning = (script: CallScript) => {
    let used: ConnectionObserver;
    for (const [at, member] of [
      [0, "n1"],
      [10.1, "n2"],
      [14.1, "n3"],
    ])
      script.at(at, (meter) => {
        used = meter.connect(member);
        used.reached("grpc");
      });
    for (const at of [10, 14]) script.at(at, () => used.ended("other"));
    script.every(0.05, 0.01, 30, (at) => {
      if (![10, 14].some((from) => at > from && at < from + 0.1)) script.at(at, () => used.beginCall(null)("answered"));
    });
  };
  deepEqual(found(turning), "");
});

test("a circuit breaker that opens after errors, and calls that are cancelled promptly, are silences", () => {
  const cancelling = (script: CallScript) => script.every(0.31, 10, 20, (at) => script.call(at, 0.3, "cancelled"));
  deepEqual(
    [
      found((script) => stopping(script.call(10, 0.01, "unserved"))),
      found((script) => stopping(script.call(10, 3, "timeout"))),
      found((script) => stopping(cancelling(script))),
    ],
    ["12-20", "15-20", "11-20"],
  );
});

test("neither an early burst nor an idle start hides a silence", () => {
  deepEqual(
    [
      found((script) => calling(stopping(refused(script)), 0.002, 0, 1)),
      found((script) => calling(calling(calling(refused(script), 2, 0, 30), 0.05, 7, 10), 0.05, 20, 30)),
    ],
    ["10-20", "10-20"],
  );
});

test("calls that still wait do not hide the silence of a client that has kept its pace beside them", () => {
  let i = 0;
  const openLoop = (script: CallScript) =>
    script.every(0.05, 0.01, 30, (at) => {
      if (at < 10 || at > 16 || i++ % 3 > 0) script.call(at, 0.003);
      else if (at < 13) script.call(at, 3, "timeout");
    });
  deepEqual(found(openLoop), "14-16");
});

test("calls that come late and at once are neither a silence nor hide one", () => {
  const heldUp = (from: number, isLost: (at: number) => boolean) => (script: CallScript) =>
    refused(script).every(0.05, 0.01, 30, (at) => {
      if (!isLost(at)) script.call(at > from && at < from + 1.3 ? from + 1.3 : at, 0.003);
    });
  let i = 0;
  deepEqual(
    [found(heldUp(12, () => false)), found(heldUp(7, (at) => at > 10 && at < 20 && i++ % 4 === 0))],
    ["", "10-20"],
  );
});

test("the jitter of a busy host neither hides the loss of a third of the calls, nor is taken for one", () => {
  // These calls of npm's etcd3 reached the gateway in each 250 ms, while it began 20 a second.
  const before = [25, 13, 0, 6, 5, 10, 3, 3, 8, 3, 6, 6, 6, 5, 1, 8, 4, 7, 4, 5, 6, 5, 4, 6];
  const thinned = [5, 4, 5, 3, 3, 4, 1, 2, 6, 1, 3, 5, 5, 2, 2, 3, 3, 3, 4, 3, 4, 5, 3, 5, 5, 5, 4, 3, 3, 5, 4, 2];
  const delayed = [2, 8, 6, 0, 7, 9, 3, 6, 4, 5, 5, 5, 3, 7, 4, 6, 5, 4, 3, 5, 7, 6, 4, 6, 5, 4, 3, 7, 5, 4, 6, 6];
  const counted = (counts: readonly number[]) => (script: CallScript) => {
    for (const [i, count] of counts.entries()) if (count > 0) calling(script, 0.24 / count, 4 + i / 4, 4.249 + i / 4);
    return calling(refused(script, 10, 18), 0.05, 18, 30);
  };
  deepEqual([found(counted([...before, ...thinned])), found(counted([...before, ...delayed]))], ["11-18", ""]);
});

test("a client that waits, backs off briefly, is frozen or was never steady has no silence", () => {
  const freeze = (script: CallScript) =>
    script.at(10, (meter) => meter.frozen(true)).at(20, (meter) => meter.frozen(false));
  const clients: Record<string, (script: CallScript) => unknown> = {
    waiting: (script) => stopping(script).call(10, 10),
    manyWorkers: (script) => calling(script, 0.05, 0, 10).every(0.05, 10, 13, (at) => script.call(at, 0, null)),
    queued: (script) => stopping(script).call(10, 10, "answered", { role: "queued" }),
    slowed: (script) => stopping(script).every(0.2, 10, 20, (at) => script.call(at, 0.15)),
    backingOff: (script) => stopping(script).every(1, 10, 20, (at) => script.call(at, 0.01, "unserved")),
    frozen: (script) => stopping(freeze(script)),
    exited: (script) => calling(script, 0.05, 0, 10).at(10.1, (meter) => meter.exited()),
    loadedOnce: (script) => calling(script, 0.01, 0, 2),
    finishedEarlier: (script) => calling(script, 0.05, 0, 8),
    inBursts: (script) => script.every(4, 1, 30, (at) => calling(script, 0.01, at, at + 1)),
    fasterAtFirst: (script) => calling(calling(script, 0.05, 0, 30), 0.01, 0, 4),
  };
  for (const [name, client] of Object.entries(clients))
    deepEqual([name, found((script) => client(refused(script)))], [name, ""]);
});

test("a client that calls at random times is seldom taken for silent, and is found if it stops", () => {
  let state = 1;
  const random = (): number => {
    state = (state * 48271) % 2147483647;
    return state / 2147483647;
  };
  const share = (rate: number, arrives: number): number =>
    Array.from({ length: RUNS }, () =>
      silencesOf((script) => {
        refused(script);
        for (let at = 0; at < 30; at += Math.log(1 / random()) / rate)
          if (at < 10 || at > 20 || random() < arrives) script.call(at, 0.003);
      }),
    ).filter(({ length }) => length > 0).length / RUNS;
  for (const rate of [5, 50]) {
    const [steady, stopped] = [share(rate, 1), share(rate, 0)];
    ok(steady <= 0.02 && stopped >= 0.95, `at ${rate} calls a second: ${steady} and ${stopped}`);
  }
});

test("a stall of the host explains a silence only if it accounts for the missing calls", () => {
  const silences = silencesOf((script) => stopping(refused(script)));
  const withStall = (seconds: number) =>
    unexplainedSilences(silences, [], [{ startNs: ns(10), endNs: ns(10 + seconds) }], []).length;
  deepEqual([withStall(1), withStall(9.9)], [1, 0]);
});

test("a stall of the host explains no silence in which calls kept coming", () => {
  const silences = silencesOf((script) => calling(stopping(refused(script)), 0.075, 10, 20));
  deepEqual(unexplainedSilences(silences, [], [{ startNs: ns(10), endNs: ns(20) }], []).length, 1);
});
