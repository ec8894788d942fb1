/** Runs of the read-modes benchmark on a model of a store, whose true figures are known by construction. */
import type { BenchmarkConfig } from "../../../../src/harness/bench/read-modes/options.ts";
import {
  measureReadModes,
  type ReadModesResult,
  type RecordedRun,
} from "../../../../src/harness/bench/read-modes/series.ts";
import { DEFAULT_WORKLOAD, type WrittenPlan } from "../../../../src/harness/bench/read-modes/workload.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../../src/harness/history/watch-events.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import type { OperationRecord } from "../../../../src/harness/model/history.ts";
import { classified, decideOutcome, kindOfExitCode } from "../../../../src/harness/model/outcome.ts";
import { memberNames, type Phase, type Plan } from "../../../../src/harness/model/plan.ts";
import { hasProxies, plannedPath } from "../../../../src/harness/model/proxies.ts";
import { requalified } from "../../../../src/harness/model/qualifiers.ts";
import { roundTripWarning } from "../../../../src/harness/model/round-trip-warning.ts";
import { isSiteChoice, membersAt } from "../../../../src/harness/model/topology.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { FakeContext } from "../../run/series/series-context.ts";

export const CONFIG: BenchmarkConfig = {
  targets: ["ts"],
  members: [3],
  delaysMs: [20],
  workload: DEFAULT_WORKLOAD,
  pace: 1,
  isBrief: false,
};

interface Store {
  /** Reads per second. Default: 5,000 with any number of readers. */
  readonly throughput?: (readers: number) => number;
  readonly saturatesGenerator?: boolean;
  readonly timesOut?: boolean;
  /** The phase during which the run uses all cores. */
  readonly saturatedPhase?: string;
  /** When other programs take the CPU, from the start of a phase. */
  readonly stall?: { readonly phase: string; readonly fromMs: number; readonly toMs: number };
  /** Default: the key that every put changes. */
  readonly readKey?: string;
  /** By how much each round trip exceeds the requested one. */
  readonly extraRttMs?: number;
  /** The share of the cores that the run uses at a request rate. Default: unknown. */
  readonly cpuShare?: (ratePerSecond: number) => number;
  /** Whether the run fails its liveness check. */
  readonly hasOutage?: boolean;
}

const MS = 1e6;
const ELECTION_MS = 1500;

export function parsed(written: WrittenPlan): Plan {
  return parsePlan(JSON.stringify(written), "plan", () => 1, BUILT_IN);
}

/**
 * n1 leads. Every 100 ms there is a put, which takes 10 ms and reaches the watchers after 30 ms, and 20 ms after its
 * start a read of each mode through each member: 1 ms if serializable, else 40 ms on n1 and 80 ms on the others.
 * If the mix has lists, each get is followed by a list that takes 2 ms longer if serializable, and else 5 ms.
 * During an election, the puts through every member time out.
 */
class ModelHistory {
  readonly operations = new Operations();
  readonly watchEvents = new WatchEvents(this.operations.texts);
  readonly events: RunEvent[] = [{ kind: "leader", member: "n1", term: 1, atNs: 0 }];
  readonly header: { members: readonly string[]; initialRevision: number };
  readonly #applied = new Map<string, number>();
  readonly #readKey: string;
  #revision = 1;
  #nowMs = 0;
  #phase = "";
  #hasLists = false;

  constructor(plan: Plan, throughput: (readers: number) => number, readKey: string) {
    this.#readKey = readKey;
    this.header = { members: memberNames(plan.members), initialRevision: 1 };
    for (const phase of plan.phases) {
      this.#phase = phase.name;
      this.#hasLists = "range" in phase.mix;
      this.events.push({ kind: "phase-started", phase: phase.name, atNs: this.#nowMs * MS });
      if (phase.loop.kind === "open") this.#openLoop(plan, phase);
      else this.#read("n1", false, 1000 / throughput(phase.loop.concurrency));
      this.#nowMs += 100;
      this.events.push({ kind: "phase-ended", phase: phase.name, atNs: this.#nowMs * MS });
    }
  }

  #openLoop(plan: Plan, phase: Phase): void {
    const cut = plan.faults.find((fault) => fault.phase === phase.name);
    this.#serve(cut?.atMs ?? phase.durationMs, []);
    if (cut === undefined) return;
    const all = this.header.members;
    const choice = cut.fault["isolate"];
    const members = isSiteChoice(choice)
      ? membersAt(choice.site, all, plan.topology)
      : [choice === "leader" ? "n1" : "n2"];
    const minority = members.length > all.length / 2 ? all.filter((member) => !members.includes(member)) : members;
    this.events.push({ kind: "fault-injected", fault: cut.name, members, description: "", atNs: this.#nowMs * MS });
    // As in a real run, the cut takes effect a little after its event.
    this.#serve(100, []);
    this.#serve(ELECTION_MS - 100, minority.includes("n1") ? all : minority);
    this.#serve(cut.durationMs - ELECTION_MS, minority, true);
    this.events.push({ kind: "fault-healed", fault: cut.name, atNs: this.#nowMs * MS });
    this.#serve(2500, []);
  }

  /** If the interval `heals`, the linearizable reads of its last two seconds succeed at its end. */
  #serve(durationMs: number, leaderless: readonly string[], heals = false): void {
    const connected = this.header.members.filter((member) => !leaderless.includes(member));
    for (const endMs = this.#nowMs + durationMs; this.#nowMs < endMs; this.#nowMs += 80) {
      if (connected.length > 0)
        this.#add("n1", { kind: "put", key: "k", value: "v" }, 10, {
          kind: "ok",
          response: { kind: "put", revision: ++this.#revision },
        });
      else
        for (const member of leaderless)
          this.#add(member, { kind: "put", key: "k", value: "v" }, 2000, { kind: "unknown", reason: "timeout" });
      this.#nowMs += 20;
      const waitMs = heals && endMs - this.#nowMs < 2000 ? endMs - this.#nowMs : null;
      for (const member of this.header.members) {
        const quorumMs = member === "n1" ? 40 : 80;
        this.#read(member, true, 1);
        this.#read(member, false, connected.includes(member) ? quorumMs : waitMs);
      }
      for (const member of connected) this.#catchUp(member);
    }
  }

  #catchUp(member: string): void {
    const event = { type: "event", watcher: 0, member, kind: "put", key: "k", value: "v", version: 1 } as const;
    for (let revision = (this.#applied.get(member) ?? 1) + 1; revision <= this.#revision; revision++)
      this.watchEvents.add({ ...event, revision, atNs: (this.#nowMs + 10) * MS });
    this.#applied.set(member, this.#revision);
  }

  #read(member: string, serializable: boolean, tookMs: number | null): void {
    const revision = serializable ? (this.#applied.get(member) ?? 1) : this.#revision;
    const add = (extraMs: number, form?: "range"): void => {
      const request = { kind: "get", key: this.#readKey, serializable, form } as const;
      if (tookMs === null) this.#add(member, request, 2000, { kind: "failed", reason: "timeout" });
      else this.#add(member, request, tookMs + extraMs, { kind: "ok", response: { kind: "get", revision, kv: null } });
    };
    add(0);
    if (this.#hasLists) add(serializable ? 2 : 5, "range");
  }

  #add(member: string, request: OperationRecord["request"], tookMs: number, outcome: OperationRecord["outcome"]): void {
    const startNs = this.#nowMs * MS;
    const times = { intendedNs: startNs, startNs, endNs: startNs + Math.round(tookMs * MS) };
    this.operations.add({
      type: "operation",
      id: this.operations.length,
      client: 0,
      member,
      phase: this.#phase,
      request,
      outcome,
      ...times,
    });
  }
}

const SUMMARIES: Readonly<Record<number, string>> = {
  2: "Consistency violation (linearizable): 1 stale read",
  3: "fault partition-leader could not be verified",
};

export function runOf(
  plan: Plan,
  exitCode: number,
  {
    throughput = () => 5000,
    saturatesGenerator,
    timesOut,
    stall,
    saturatedPhase,
    readKey = "k",
    extraRttMs = 0,
    cpuShare,
    hasOutage,
  }: Store,
): RecordedRun {
  const capacity = plan.phases.flatMap(({ name, loop }) => {
    if (loop.kind === "open") return [];
    const reads = { perSecond: throughput(loop.concurrency), failed: timesOut ? 1 : 0, unknown: 0 };
    return { phase: name, classes: [reads], serverCpuMicrosPerOperation: 50 };
  });
  const stretches = plan.phases.map(({ name, loop }) => ({
    name,
    phase: name,
    loop: loop.kind,
    faults: plan.faults.filter(({ phase }) => phase === name),
    classes: [{}],
    startNs: 0,
    durationNs: 5000 * MS,
    stalledNs: name === stall?.phase ? (stall.toMs - Math.max(0, stall.fromMs)) * MS : 0,
    cpuSaturatedNs: name === saturatedPhase ? 5000 * MS : 0,
    requests: { latency: { percentilesNs: { p50: MS } } },
  }));
  const machine = { cpu: "c", cores: 2, filesystem: "ext4", fsyncP99Ns: MS, node: "20", faultlineVersion: "1" };
  const proxy = hasProxies(plan) ? "embedded toxiproxy 2" : "none (direct connections)";
  const saturated = capacity.map(({ phase }) => ({ kind: "generator-saturated", phase, busyPercent: 99 }));
  const rttMs = plan.topology?.rttMs;
  const roundTrips = rttMs === undefined ? [] : [{ requestedMs: rttMs, measuredMs: rttMs + extraRttMs }];
  const farOff = roundTripWarning(roundTrips, plannedPath(plan));
  const environment = {
    ...machine,
    target: "etcd-ts",
    build: { version: "0.1.0", commit: "f09421d0123", dirty: false },
    proxy,
    path: plannedPath(plan),
    roundTrips,
    ...requalified({}, saturatesGenerator ? saturated : []),
  };
  const outcome = decideOutcome(
    ["run"],
    [
      {
        subject: "run",
        ...classified(kindOfExitCode(exitCode), "fault-unverified"),
        summary: SUMMARIES[exitCode] ?? "ended",
      },
      ...(hasOutage ? [{ subject: "liveness", kind: "liveness", summary: "no write succeeded" }] : []),
      ...(farOff === null ? [] : [{ subject: "topology", kind: "warning", summary: farOff }]),
    ],
  );
  const history = new ModelHistory(plan, throughput, readKey);
  const spansIn = (phase: string | undefined, fromMs = 0, toMs = 5000) =>
    history.events
      .filter((event) => event.kind === "phase-started" && event.phase === phase)
      .map(({ atNs }) => ({ startNs: atNs + fromMs * MS, endNs: atNs + toMs * MS }));
  const starvation = spansIn(stall?.phase, stall?.fromMs, stall?.toMs).map((span) => ({
    ...span,
    resource: "cpu",
    cause: "neighbours",
  }));
  const cpuSaturation = spansIn(saturatedPhase);
  return {
    samples: { command: "faultline run x", capacity, stretches, environment, starvation, cpuSaturation },
    verdict: { outcome, exitCode, headline: `ended with ${exitCode}` },
    history,
    cpuShares: new Map(
      plan.phases.flatMap(({ name, loop }) =>
        loop.kind === "open" && cpuShare !== undefined ? [[name, cpuShare(loop.ratePerSecond)]] : [],
      ),
    ),
    reportPath: "out/run/report.html",
  } as unknown as RecordedRun;
}

/** Runs the benchmark. Its runs end with these exit codes or errors, in order, and any further ones pass. */
export function measured(
  config: Partial<BenchmarkConfig> = {},
  ends: readonly (number | Error)[] = [],
  store: Store | ((plan: WrittenPlan) => Store) = {},
): Promise<ReadModesResult> {
  let index = 0;
  const run = async (plan: WrittenPlan): Promise<RecordedRun> => {
    const end = ends[index++] ?? 0;
    if (end instanceof Error) throw end;
    return runOf(parsed(plan), end, typeof store === "function" ? store(plan) : store);
  };
  return measureReadModes({ ...CONFIG, ...config }, run, new FakeContext());
}
