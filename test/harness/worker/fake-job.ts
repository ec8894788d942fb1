/** A Job in logical time, whose pods follow a script. Like the real one, it replaces evicted pods and no others. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { StopSignal } from "../../../src/harness/model/events.ts";
import type { SeriesContext } from "../../../src/harness/run/series/series.ts";
import type { FanOutRuntime, JobNeeds } from "../../../src/harness/worker/fan-out.ts";
import type { JobState, PodState, ShardJob } from "../../../src/harness/worker/job.ts";
import {
  HEARTBEAT_MS,
  type Hello,
  type Message,
  recordLine,
  type WorkerRecord,
} from "../../../src/harness/worker/protocol.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const RETRIES_MAX = 2;
const DAY_MS = 86_400_000;

/** Does a task other than `prepare`. Unless the pod has ended, the task ends when this resolves. */
export type PodScript<Input> = (pod: FakePod, input: Input, task: string) => void | Promise<void>;

export class FakePod {
  state: PodState;
  /** Counts the shard's pods, from 1. */
  readonly attempt: number;
  hello: Hello = { type: "hello", machine: { cpu: "pod", cores: 4, node: "v20.0.0", filesystem: "xfs" } };
  /** The builds of the targets in its image. */
  builds = "ts 1.0";
  /** Whether it was told to stop, by the coordinator or by an eviction. */
  isStopped = false;
  /** While set, its node passes on nothing. */
  isUnreachable = false;
  /** The log. A test may remove or damage lines, as log rotation and a crash do. */
  readonly lines: string[] = [];
  readonly #job: FakeJob<never>;
  #records = 0;
  #isIdle = true;

  constructor(job: FakeJob<never>, shard: number, attempt: number) {
    this.#job = job;
    this.attempt = attempt;
    const name = `pod-${shard}-${attempt}`;
    this.state = { name, shard, node: "n", phase: "running", isEvicted: false, reason: null, isFatal: false };
  }

  get shard(): number {
    return this.state.shard;
  }

  start(): void {
    this.#send(this.hello);
    const beat = (): void => {
      this.#send({ type: "alive", isIdle: this.#isIdle });
      if (this.state.phase !== "ended") this.#job.clock.after(HEARTBEAT_MS, beat);
    };
    beat();
  }

  report(result: unknown): void {
    this.#send({ type: "result", result });
  }

  /** Evicts the pod with a grace period, in which it ends its task and waits for `exit`. */
  evict(): void {
    this.state = { ...this.state, isEvicted: true, reason: "evicted by a drain" };
    this.isStopped = true;
  }

  /** Ends the container at once. */
  kill(how: Partial<PodState> = {}): void {
    this.state = { ...this.state, phase: "ended", ...how };
    this.#job.replace(this);
  }

  async receive(message: Message): Promise<void> {
    if (message.type === "exit") return this.kill();
    if (message.type === "stop") this.isStopped = true;
    if (message.type !== "task") return;
    this.#isIdle = false;
    try {
      if (message.name === "prepare") this.report(this.builds);
      else if (!this.isStopped) await this.#job.script(this, message.input as never, message.name);
      this.#send({ type: "end", isStopped: this.isStopped });
    } catch (error) {
      this.#send({ type: "error", exitCode: 70, text: String(error) });
    }
    this.#isIdle = true;
  }

  #send(record: WorkerRecord): void {
    if (this.state.phase !== "ended") this.lines.push(recordLine(this.#records++, record));
  }
}

export class FakeJob<Input> implements ShardJob, FanOutRuntime {
  readonly clock: ManualClock = new ManualClock();
  readonly startTimeoutMs = 600_000;
  readonly parallel: number;
  readonly script: PodScript<Input>;
  readonly pods: FakePod[] = [];
  readonly logged: string[] = [];
  readonly context: SeriesContext;
  needs: JobNeeds | null = null;
  /** Changes each pod before it starts. */
  onCreate: (pod: FakePod) => void = () => undefined;
  /** How long a log connection lasts before it breaks. */
  connectionMs: number = Infinity;
  /** Sends the coordinator a second signal. */
  force: () => void = () => undefined;
  readonly #failedShards: number[] = [];
  readonly #interrupt = new AbortController();

  constructor(parallel: number, script: PodScript<Input>) {
    this.parallel = parallel;
    this.script = script;
    const { signal } = this.#interrupt;
    this.context = {
      progress: { log: (text) => void this.logged.push(text), status: () => undefined, end: () => undefined },
      environment: {},
      nowMs: () => this.clock.nowMs,
      interruption: {
        signal,
        get by() {
          return signal.aborted ? "SIGINT" : null;
        },
        again: new Promise<StopSignal>((resolve) => {
          this.force = () => resolve("SIGINT");
        }),
      },
    };
  }

  interrupt(): void {
    this.#interrupt.abort();
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.after(ms, resolve));
  }

  async withJob<Result>(needs: JobNeeds, body: (job: ShardJob) => Promise<Result>): Promise<Result> {
    this.needs = needs;
    for (let shard = 1; shard <= needs.shards; shard++) this.#create(shard, 1);
    let isOver = false;
    const result = body(this).finally(() => {
      isOver = true;
    });
    result.catch(() => undefined);
    for (await nextTurn(); !isOver; await nextTurn())
      if (!this.clock.runNext(DAY_MS)) throw new Error("the fan-out hangs");
    return await result;
  }

  replace({ state, attempt }: FakePod): void {
    if (state.isEvicted && attempt <= RETRIES_MAX) this.#create(state.shard, attempt + 1);
    else this.#failedShards.push(state.shard);
  }

  async read(): Promise<JobState> {
    return {
      pods: this.pods.map(({ state }) => state),
      failedShards: this.#failedShards,
      failure: null,
      warning: null,
    };
  }

  async followLog(name: string, onLine: (line: string) => void, signal: AbortSignal): Promise<void> {
    const pod = this.#podNamed(name);
    const breakMs = this.clock.nowMs + this.connectionMs;
    for (let next = 0; ; await this.sleep(1000)) {
      if (this.clock.nowMs > breakMs) throw new Error("connection reset");
      while (!pod.isUnreachable && next < pod.lines.length) onLine(pod.lines[next++] as string);
      if (signal.aborted || pod.state.phase === "ended") return;
    }
  }

  async checkImage(name: string): Promise<void> {
    this.#runningPod(name);
  }

  async deliver(name: string, _file: string, text: string): Promise<void> {
    void this.#runningPod(name).receive(JSON.parse(text));
  }

  async download(name: string, from: string, to: string): Promise<void> {
    await this.sleep(500);
    this.#runningPod(name);
    writeFileSync(join(to, "report.html"), `${name}:${from}`);
  }

  #create(shard: number, attempt: number): void {
    const pod = new FakePod(this, shard, attempt);
    this.pods.push(pod);
    this.onCreate(pod);
    if (pod.state.phase === "running") pod.start();
  }

  #podNamed(name: string): FakePod {
    return this.pods.find(({ state }) => state.name === name) as FakePod;
  }

  #runningPod(name: string): FakePod {
    const pod = this.#podNamed(name);
    if (pod.state.phase !== "running" || pod.isUnreachable) throw new Error("the container is not running");
    return pod;
  }
}
