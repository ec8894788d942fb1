/** A run of the plan `soak` of any length, in segments, on a simulated store. No real time passes. */
import { readFileSync } from "node:fs";
import { Prng } from "../../../src/base/prng.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { OPERATIONS } from "../../../src/harness/model/operations.ts";
import { occurrencesOf, type Plan } from "../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { ServerTrack } from "../../../src/harness/run/observe/server-track.ts";

const MS = 1e6;
const MEMBERS = ["n1", "n2", "n3"];
const CLASSES = ["put", "get-linearizable", "get-serializable"] as const;
/** The member that each of the plan's faults makes unavailable. */
const VICTIMS = ["n1", "n3", "n2"];
/** What a run of any length is sampled to. It is twice the number of samples that are kept. */
const READINGS = 2000;

export class SimulatedSoak {
  readonly plan: Plan;
  readonly durationNs: number;
  readonly events: readonly RunEvent[];

  constructor(duration: string) {
    const text = readFileSync("workloads/soak.yaml", "utf8").replace("duration: 8h", `duration: ${duration}`);
    this.plan = parsePlan(text, "soak", () => 1, BUILT_IN);
    this.durationNs = this.plan.phases.at(-1).durationMs * MS;
    this.events = [...this.#happenings()].sort((a, b) => a.atNs - b.atNs);
  }

  /** The same history whatever the segments' length. Each put has one event, `watchLagNs` after its start. */
  *segments(perSecond: number, segmentNs: number, watchLagNs = 300 * MS) {
    const prng = new Prng(1);
    const undelivered = [];
    let id = 0;
    for (let untilNs = segmentNs; untilNs <= this.durationNs; untilNs += segmentNs) {
      const operations = new Operations();
      const { members, phases } = operations.texts;
      for (; (id * 1e9) / perSecond < untilNs; id++) {
        const startNs = Math.round((id * 1e9) / perSecond);
        const member = prng.pick(MEMBERS);
        const name = prng.pick(CLASSES);
        const row = operations.begin(
          0,
          members.code(member),
          phases.code("steady"),
          0,
          startNs,
          startNs,
          OPERATIONS[name],
        );
        operations.id.set(row, id);
        operations.value.set(row, id);
        if (this.#isDown(member, startNs)) operations.fail(row, startNs + 2e9, "unknown", "no leader");
        else operations.complete(row, startNs + Math.round(MS * 1000 ** (prng.float() ** 4)), id);
        if (name === "put") undelivered.push({ atNs: startNs + watchLagNs, value: id });
      }
      const watchEvents = new WatchEvents(operations.texts);
      for (const { atNs, value } of undelivered.splice(0, undelivered.findLastIndex(({ atNs }) => atNs < untilNs) + 1))
        watchEvents.write(0, members.code("n1"), atNs, { kind: "put", key: 0, value, revision: value, version: 1 });
      // A fault is reported some time after it began.
      const events = this.events.filter(({ kind, atNs }) => atNs <= untilNs - (kind === "fault-injected" ? 2e9 : 0));
      yield { operations, watchEvents, entries: [], events, untilNs };
    }
  }

  /** What the run knows besides its history. n2 leaks 2 MB an hour. */
  facts() {
    const prng = new Prng(2);
    const members = MEMBERS.map((member) => {
      const track = new ServerTrack(member);
      for (let i = 0; i <= READINGS; i++) {
        const atNs = (i * this.durationNs) / READINGS;
        const residentBytes = 100e6 + prng.below(20e6) + (member === "n2" ? (2e6 * atNs) / 3600e9 : 0);
        const disk = { count: i, sumSeconds: (i + prng.float()) / 1000, buckets: { "0.002": i } };
        track.addUsage(atNs, { process: "1", cpuSeconds: i + prng.float(), residentBytes });
        track.addScrape(atNs, {
          role: prng.pick(["leader", "follower"]),
          dbBytes: 9e6,
          dbInUseBytes: 1e6 + prng.below(1e6),
          compactRevision: i,
          pendingProposals: prng.below(9),
          openFiles: 40 + prng.below(4),
          watchers: 1,
          walFsync: disk,
          backendCommit: disk,
        });
      }
      return track.samples;
    });
    const cpu = this.events
      .filter(({ kind }) => /^phase|injected|healed/.test(kind))
      .map(({ atNs }) => ({ atNs, members: { n1: atNs / 1e10 }, residentBytes: [100e6], clientMicros: atNs / 1e4 }));
    return { events: this.events, durationNs: this.durationNs, cpu, server: { members, harness: members[0].process } };
  }

  #isDown(member: string, atNs: number): boolean {
    const { atMs, durationMs, everyMs } = this.plan.faults[VICTIMS.indexOf(member)];
    return atNs >= atMs * MS && (atNs / MS - atMs) % everyMs < durationMs;
  }

  *#happenings(): Iterable<RunEvent> {
    const endNs = this.durationNs;
    yield { atNs: 0, kind: "phase-started", phase: "steady" };
    for (const [position, planned] of this.plan.faults.entries())
      for (let i = 0; i < occurrencesOf(planned, endNs / MS); i++) {
        const fault = planned.name;
        const member = VICTIMS[position];
        const atNs = (planned.atMs + i * planned.everyMs) * MS;
        const healedNs = atNs + planned.durationMs * MS;
        yield { atNs, kind: "fault-injected", fault, members: [member], description: `${member} is unavailable` };
        yield { atNs: atNs + 1e9, kind: "leader", member: VICTIMS.at(position - 1), term: 2 + 3 * i + position };
        yield { atNs: healedNs, kind: "fault-healed", fault };
        yield {
          atNs: healedNs,
          kind: "fault-measured",
          fault,
          figures: [{ name: "connections cut", value: i, unit: "count" }],
        };
      }
    yield { atNs: endNs, kind: "phase-ended", phase: "steady" };
    yield { atNs: endNs, kind: "recovery-probed", startNs: endNs, members: MEMBERS, shapes: [], failures: [] };
  }
}
