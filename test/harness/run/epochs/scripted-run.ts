/** A run in epochs on a manual clock and a scripted store. */
import { appendFileSync, mkdirSync, truncateSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Recorder } from "../../../../src/harness/history/recorder.ts";
import { DEADLINE_REASON } from "../../../../src/harness/model/history.ts";
import { OPERATION_CLASSES } from "../../../../src/harness/model/operations.ts";
import type { Verdict } from "../../../../src/harness/model/verdict.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import {
  type CheckerSetup,
  EpochChecker,
  type EpochJob,
  type RunSoFar,
} from "../../../../src/harness/run/epochs/checker.ts";
import { LiveEpochs } from "../../../../src/harness/run/epochs/live.ts";
import { Journal } from "../../../../src/harness/run/journal.ts";
import { writeEvents, writePlan, writeSamples } from "../../../../src/harness/stored/run-files.ts";
import { markUnfinished, readUnfinished } from "../../../../src/harness/stored/unfinished.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

export const EPOCH_MS = 10_000;
export const KILLED_HEADER = readUnfinished("test/harness/run/killed-run").header;
export const HEADER = {
  type: "history",
  version: 1,
  run: "r",
  members: ["n1"],
  initialRevision: 1,
  watchers: 0,
  watchEventsLost: 0,
} as const;
export const PLAN = {
  name: "long",
  members: 1,
  checks: ["linearizable"],
  phases: [{ name: "steady", open: { ratePerSecond: 1 }, duration: "1h", mix: { put: 1, "get-linearizable": 1 } }],
};

export class ScriptedRun {
  readonly folder: string;
  nowMs = 0;
  stalls = 0;
  readonly lines: string[] = [];
  readonly journal = new Journal({ log: (line) => this.lines.push(line), status() {}, end() {} });
  readonly #recorder = new Recorder({
    members: ["n1"],
    clients: [0],
    watchers: [],
    phases: ["steady"],
    keyText: String,
  });
  readonly live: LiveEpochs;
  check: (job: EpochJob) => Promise<RunSoFar>;
  #checking: Promise<unknown> = Promise.resolve();
  #epochs = 0;

  constructor(t: TestContext, more: object = {}, setup: Partial<CheckerSetup> = {}) {
    const { journal } = this;
    const folder = temporaryDirectory(t);
    const plan = parsePlan(JSON.stringify({ ...PLAN, ...more }), "plan", () => 1, BUILT_IN);
    this.folder = folder;
    writePlan(folder, plan);
    Object.assign(journal, { nowNs: () => this.nowMs * 1e6 });
    journal.record({ atNs: 0, kind: "phase-started", phase: "steady" });
    const checker = new EpochChecker({ folder, header: HEADER, keepMegabytes: 1, noPage: true, ...setup });
    this.check = (job) => {
      const checking = checker.check(structuredClone(job));
      this.#checking = checking;
      return checking;
    };
    this.live = new LiveEpochs({
      folder,
      plan,
      clock: new ManualClock(),
      journal,
      registry: BUILT_IN,
      header: HEADER,
      everyMs: EPOCH_MS,
      recorder: this.#recorder,
      checker: { check: (job) => this.check(job), trimLogs: async () => checker.trimLogs() },
      measure: this.#measure,
      onCustom() {},
    });
  }

  readonly #measure = () => ({
    ...KILLED_HEADER,
    durationNs: this.journal.nowNs(),
    events: this.journal.events,
    server: { members: [] },
    unsent: 0,
    realTimeNs: 0,
    cpu: [],
    starvation: Array(this.stalls).fill({ startNs: 0, endNs: 1, resource: "cpu" }),
    cpuSaturation: [],
    disrupted: [],
  });

  get ending(): string {
    return this.journal.events
      .flatMap((event) => (event.kind === "ended-early" ? `${event.cause}: ${event.reason}` : []))
      .join();
  }

  /** Each epoch reads the key, which finds the put of the epoch before or, if stale, an older one, and then puts it. */
  async play(...epochs: readonly ("good" | "stale" | "slow")[]): Promise<void> {
    const recorder = this.#recorder;
    for (const kind of epochs) {
      const ns = this.journal.nowNs() + 1e6;
      const version = this.#epochs - Number(kind === "stale");
      const get = recorder.begin(0, 0, OPERATION_CLASSES.indexOf("get-linearizable"), 0, ns, ns);
      recorder.completeGet(get, ns + 1e6, version + 1, 2 * version - 1, 2, version + 1, version, version > 0);
      const put = recorder.begin(0, 0, OPERATION_CLASSES.indexOf("put"), 0, ns + 2e6, ns + 2e6);
      recorder.completePut(put, ns + (kind === "slow" ? 1.5e9 : 3e6), ++this.#epochs + 1);
      await this.#endEpoch();
    }
  }

  /** Plays an epoch in which every read times out. */
  async hang(): Promise<void> {
    for (let second = 1; second <= 7; second++) {
      const ns = this.journal.nowNs() + second * 1e9;
      const get = this.#recorder.begin(0, 0, OPERATION_CLASSES.indexOf("get-linearizable"), 0, ns, ns);
      this.#recorder.fail(get, ns + 2e9, "unknown", DEADLINE_REASON);
    }
    this.#epochs++;
    await this.#endEpoch();
  }

  /** Counts as many calls as a large preload records. */
  fill(): void {
    this.#recorder.usage.add("callBytes", this.#recorder.usage.limits.callBytes / 50);
  }

  async #endEpoch(): Promise<void> {
    this.nowMs = this.#epochs * EPOCH_MS;
    await this.live.tick();
    await this.#checking;
    await nextTurn();
  }

  async finish(): Promise<Verdict> {
    const { verdict, samples } = await this.live.finish(this.#measure);
    writeEvents(this.folder, this.journal.events);
    writeSamples(this.folder, samples);
    return verdict;
  }

  async kill(): Promise<void> {
    await this.live.abandon();
    markUnfinished(this.folder, { header: KILLED_HEADER, events: this.journal.events });
  }
}

/** Gives n1 a sparse log of this size, and returns its path. */
export function growLog(folder: string, mebibytes: number): string {
  const log = join(folder, "logs", "n1.log");
  mkdirSync(join(folder, "logs"), { recursive: true });
  appendFileSync(log, "");
  truncateSync(log, mebibytes * 2 ** 20);
  return log;
}
