/** A run of 30 s at a low rate, whose faults and responses a test scripts. All times are in seconds. */
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { SamplesAccumulator } from "../../../src/harness/metrics/samples.ts";
import { evaluateRunThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { DEADLINE_REASON } from "../../../src/harness/model/history.ts";
import { OPERATIONS } from "../../../src/harness/model/operations.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";

export const S = 1e9;
export const END = 30;
export const MEMBERS = ["n1", "n2", "n3"];
const PHASE = { name: "steady", loop: { kind: "open" }, durationMs: END * 1000, mix: { put: 1 }, measured: true };

export interface Script {
  /** Each member gets a put this often. Default: 0.1. */
  readonly every?: number;
  /** How long a put takes, or how it fails: at once, or at the deadline of 2 s. Default: it takes 1 ms. */
  readonly serve?: (member: string, at: number) => number | "error" | "timeout" | undefined;
  /** The members that get requests. Default: all. */
  readonly via?: readonly string[];
  readonly events?: readonly object[];
  /** The members that the recovery probe covers. Default: all. */
  readonly probed?: readonly string[];
  /** The run is counted in segments of this length, each with the requests that ended in it. Default: as a whole. */
  readonly epoch?: number;
}

export function fault(name: string, from: number, to: number, consequence: object, more: object = {}): object[] {
  return [
    {
      atNs: from * S,
      kind: "fault-injected",
      fault: name,
      members: consequence.members ?? MEMBERS,
      consequence,
      ...more,
    },
    { atNs: to * S, sinceNs: to * S, kind: "fault-healed", fault: name },
  ];
}

export function leader(member: string, at: number): object {
  return { atNs: at * S, kind: "leader", member, term: 2 + Math.round(at) };
}

export function scripted(script: Script): Samples {
  const { every = 0.1, serve, via = MEMBERS, probed = MEMBERS, epoch = 2 * END } = script;
  const events = [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    ...(script.events ?? []),
    { atNs: END * S, kind: "phase-ended", phase: "steady" },
    { atNs: (END + 3) * S, kind: "converged", waitedNs: 0 },
    { atNs: (END + 4) * S, kind: "recovery-probed", startNs: (END + 3) * S, members: probed, failures: [] },
  ].sort((a, b) => a.atNs - b.atNs);
  const requests = Array.from({ length: Math.round((END / every) * via.length) }, (_, i) => {
    const member = via[i % via.length] as string;
    const startNs = Math.round((i * every * S) / via.length);
    const result = serve?.(member, startNs / S) ?? 0.001;
    const seconds = { error: 0.001, timeout: 2 }[result] ?? result;
    return { member, result, startNs, endNs: startNs + Math.round(seconds * S) };
  });
  const placesOf = (member: string) => [member];
  const accumulator = new SamplesAccumulator({ phases: [PHASE], members: MEMBERS, placesOf });
  for (let fromNs = 0; fromNs < (END + 5) * S; fromNs += epoch * S) {
    const untilNs = fromNs + epoch * S;
    const operations = new Operations();
    const { members, phases, keys } = operations.texts;
    for (const { member, result, startNs, endNs } of requests.filter(
      (one) => one.endNs >= fromNs && one.endNs < untilNs,
    )) {
      const codes = [members.code(member), phases.code("steady"), keys.code("k")];
      const row = operations.begin(0, ...codes, startNs, startNs, OPERATIONS.put);
      if (typeof result === "number") operations.complete(row, endNs, 2);
      else operations.fail(row, endNs, "unknown", result === "timeout" ? DEADLINE_REASON : "no leader");
    }
    const known = events.filter(({ atNs }) => atNs <= untilNs);
    accumulator.add({
      operations,
      watchEvents: new WatchEvents(operations.texts),
      entries: [],
      events: known,
      untilNs,
    });
  }
  const facts = { events, cpu: [], durationNs: (END + 5) * S, electionTimeoutNs: S, environment: {} };
  return JSON.parse(JSON.stringify(accumulator.samples(facts)));
}

/** The result of an upper limit in seconds, as "met 1.2" or "inconclusive 3.0: the reason". */
export function judged(samples: Samples, figure: string, limit: number): string {
  const threshold = { text: figure, figure, comparison: "<", limit: limit * S } as const;
  const [{ verdict, value, reason }] = evaluateRunThresholds([threshold], samples, { staleness: [] });
  return `${verdict} ${value === null ? "-" : (value / S).toFixed(1)}${reason === undefined ? "" : `: ${reason}`}`;
}
