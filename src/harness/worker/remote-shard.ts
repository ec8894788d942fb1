/** One shard of a fan-out, across the pods that the Job gives it: runs tasks there, and decides when it is lost. */
import { rmSync } from "node:fs";
import { basename, join } from "node:path";
import type { Clock } from "../../env/clock.ts";
import { classified, type Evidence, type EvidenceKind, kindOfExitCode } from "../model/outcome.ts";
import type { Shard } from "../model/suite-run.ts";
import { makeFolder } from "../run/folder.ts";
import type { Progress } from "../run/hooks.ts";
import { IMAGE_ADVICE } from "../runtimes/kubernetes/pods/same-build.ts";
import { type PodInputs, PREPARE_TASK } from "./inputs.ts";
import type { JobPoller, JobState, PodState, ShardJob } from "./job.ts";
import { PodLink } from "./pod-link.ts";
import type { Hello, Task } from "./protocol.ts";

/** What a release without fan-out prints when a pod starts it. */
const NO_WORKER = "unknown command 'worker'";

/** What the shards of one fan-out have in common. */
export interface ShardContext {
  readonly job: ShardJob;
  readonly poller: JobPoller;
  readonly clock: Clock;
  readonly inputs: PodInputs;
  /** Aborted to stop all tasks gracefully. */
  readonly stop: AbortSignal;
  /** How long a shard waits for a pod while no other shard runs. */
  readonly startTimeoutMs: number;
  /** Returns how the builds of the targets in a pod differ from those in the other pods, or null. */
  readonly whyOtherBuilds: (builds: string) => string | null;
  /** Called when a pod is ready for work. */
  readonly onReady: () => void;
  /** Gets the line that says why a shard was lost. */
  readonly onLost: (line: string) => void;
  /** Gets the reason why a shard has no pod yet, at every poll. */
  readonly onWaiting: (reason: string) => void;
}

/** The shard does no more work: it was lost, or told to stop. Its evidence says which. */
export class ShardEnded extends Error {
  override readonly name = "ShardEnded";
}

/** Why a shard was lost. */
interface ShardLoss {
  readonly kind: EvidenceKind;
  readonly reason: string;
  readonly details: readonly string[];
}

export function shardSubject({ index, of }: Shard): string {
  return `shard ${index}/${of}`;
}

export class RemoteShard {
  /** The shard's place among the Job's. */
  readonly shard: Shard;
  /** Puts the shard's name before each line of the log. */
  readonly progress: Progress;
  loss: ShardLoss | null = null;
  readonly #context: ShardContext;
  /** Every pod that the shard has had, oldest first. */
  readonly #links: PodLink[] = [];
  readonly #warnings: string[] = [];
  /** The pod that takes tasks. Null before the first one is ready, and between pods. */
  #current: { readonly link: PodLink; readonly hello: Hello } | null = null;

  constructor(shard: Shard, context: ShardContext, progress: Progress) {
    this.shard = shard;
    this.#context = context;
    const named = (text: string): string => `${shardSubject(shard)}: ${text}`;
    this.progress = {
      log: (text) => progress.log(named(text)),
      status: (text) => progress.status(named(text)),
      end: () => undefined,
    };
  }

  /** Whether a task would start without waiting for a pod. */
  get isReady(): boolean {
    return this.#current !== null;
  }

  /** Waits until the shard has a pod with the input files, and describes its host. Rejects with `ShardEnded`. */
  async ready(): Promise<Hello["machine"]> {
    while (this.#current === null) {
      const link = await this.#nextPod();
      const hello = await this.#prepare(link);
      if (hello === null) continue;
      this.progress.log(`running in the pod ${podText(link.state)}`);
      this.#context.onReady();
      this.#current = { link, hello };
    }
    this.#throwIfEnded();
    return this.#current.hello.machine;
  }

  /**
   * Runs a task, and passes on each result as it arrives. Resolves with false if the task was cut short; the next call
   * then waits for a replacement pod. `input` is called once a pod is ready. Rejects with `ShardEnded`.
   */
  async run<Input, Result>(
    task: Task<Input, Result>,
    input: () => Input,
    onResult: (result: Result) => void | Promise<void>,
  ): Promise<boolean> {
    await this.ready();
    const isComplete = await this.#runOn(this.#links.at(-1) as PodLink, task, input(), onResult);
    if (!isComplete) this.#current = null;
    return isComplete;
  }

  /**
   * Copies a folder of the current pod into the local folder `parent`, and resolves with its name there. If that fails,
   * it resolves with null and the shard gets a warning.
   */
  async fetchFolder(from: string, parent: string): Promise<string | null> {
    let name: string | null = null;
    try {
      name = makeFolder(parent, basename(from));
      await this.#context.job.download((this.#links.at(-1) as PodLink).state.name, from, join(parent, name));
      return name;
    } catch (error) {
      if (name !== null) rmSync(join(parent, name), { recursive: true, force: true });
      const warning = `the folder ${basename(from)} could not be fetched: ${(error as Error).message}`;
      this.progress.log(warning);
      this.#warnings.push(warning);
      return null;
    }
  }

  /** Declares the shard lost. The first reason stays. */
  lose(reason: string, kind: EvidenceKind = "inconclusive", details: readonly string[] = []): void {
    if (this.loss !== null) return;
    this.loss = { kind, reason, details };
    this.#context.onLost(`${shardSubject(this.shard)} was lost: ${reason}`);
  }

  /** Lets the pod exit, which frees its place for a shard that still waits. */
  async release(): Promise<void> {
    const link = this.#current?.link;
    this.#current = null;
    if (link !== undefined) await dismiss(link);
  }

  /** Abandons the pods at once. */
  close(): void {
    for (const link of this.#links) link.close();
  }

  /** What the shard adds to the outcome. `isFinished` says whether it did all of its work. */
  evidence(isFinished: boolean): readonly Evidence[] {
    const subject = shardSubject(this.shard);
    const warnings = this.#warnings.map(
      (text): Evidence => ({ subject, kind: "warning", summary: `${subject}: ${text}` }),
    );
    const pods = this.#links.map(({ state }) => `pod ${podText(state)}${state.reason ? `: ${state.reason}` : ""}`);
    if (this.loss !== null) {
      const { kind, reason, details } = this.loss;
      return [
        {
          subject,
          ...classified(kind, "no-result"),
          summary: `${subject} was lost: ${reason}`,
          details: [...details, ...pods],
        },
        ...warnings,
      ];
    }
    const evicted = pods.length > 1 ? `, in ${pods.length} pods because of evictions` : "";
    if (isFinished)
      return [{ subject, kind: "pass", summary: `${subject} finished${evicted}`, details: pods }, ...warnings];
    return [
      { subject, kind: "inconclusive", cause: "no-result", summary: `${subject} was stopped early`, details: pods },
      ...warnings,
    ];
  }

  #throwIfEnded(): void {
    if (this.loss !== null || this.#context.stop.aborted) throw new ShardEnded();
  }

  /** Waits for a pod that the shard has not had. The Job's failure policy decides whether there will be one. */
  async #nextPod(): Promise<PodLink> {
    const { job, poller, clock, startTimeoutMs } = this.#context;
    const startMs = clock.monotonicMs();
    for (;;) {
      this.#throwIfEnded();
      const state = await poller.fresh();
      const pod = state instanceof Error ? undefined : this.#newPodIn(state);
      if (pod !== undefined && pod.phase !== "pending") {
        const link = new PodLink(pod, job, poller, clock);
        this.#links.push(link);
        return link;
      }
      const reason = state instanceof Error ? state.message : (pod?.reason ?? state.warning);
      if (pod?.isFatal === true) this.lose(reason ?? "its pod cannot start", "environment");
      else if (!(state instanceof Error) && state.failedShards.includes(this.shard.index)) this.#loseToPolicy(state);
      else if (clock.monotonicMs() - Math.max(startMs, poller.activeMs) > startTimeoutMs)
        this.lose(
          `no pod started within ${startTimeoutMs / 1000} s (--kube-start-timeout)${reason ? `: ${reason}` : ""}`,
          "environment",
        );
      else if (reason !== null) this.#context.onWaiting(reason);
    }
  }

  #newPodIn({ pods }: JobState): PodState | undefined {
    const own = pods.filter(({ shard }) => shard === this.shard.index);
    for (const link of this.#links) link.state = own.find(({ name }) => name === link.state.name) ?? link.state;
    return own.find(({ name }) => this.#links.every(({ state }) => state.name !== name));
  }

  #loseToPolicy({ failure }: JobState): void {
    const last = this.#links.at(-1)?.state;
    if (failure !== null) this.lose(failure);
    else if (last?.isEvicted === true) this.lose("its pods were evicted more often than the Job retries");
    else this.lose(`its pod ended, and was not evicted: ${last?.reason ?? "it was deleted"}`);
  }

  /** Checks a new pod and gives it the input files. Resolves with null if it is of no use, and has been dismissed. */
  async #prepare(link: PodLink): Promise<Hello | null> {
    const { inputs, whyOtherBuilds } = this.#context;
    const refusal = await link.checkImage();
    const hello = refusal === null ? await link.next() : null;
    if (hello?.type === "hello") {
      const compare = (builds: string): void => {
        const difference = whyOtherBuilds(builds);
        if (difference !== null) this.lose(difference, "environment");
      };
      return (await this.#runOn(link, PREPARE_TASK, inputs, compare)) ? hello : null;
    }
    // A pod that is evicted before it gets a task has nothing to report.
    if (refusal !== null && !link.state.isEvicted) this.lose(refusal, "environment");
    else if ([...link.output].some((line) => line.includes(NO_WORKER)))
      this.lose(`the image has a faultline that cannot fan out: ${IMAGE_ADVICE}`, "environment");
    else if (!link.state.isEvicted) this.#afterEnd(link);
    await dismiss(link);
    return null;
  }

  /** Resolves with whether the task ran to its end. Otherwise the pod is no longer of use, and has been dismissed. */
  async #runOn<Input, Result>(
    link: PodLink,
    { name }: Task<Input, Result>,
    input: Input,
    onResult: (result: Result) => void | Promise<void>,
  ): Promise<boolean> {
    const { stop } = this.#context;
    const onStop = (): void => void link.send({ type: "stop" });
    const sent = link.send({ type: "task", name, input });
    if (stop.aborted) onStop();
    stop.addEventListener("abort", onStop);
    try {
      const failure = await sent;
      // An evicted pod may exit before its state says so.
      if (failure !== null && !link.state.isEvicted) this.lose(failure, "environment");
      else if (await this.#readTask(link, onResult)) return true;
      await dismiss(link);
      return false;
    } finally {
      stop.removeEventListener("abort", onStop);
    }
  }

  async #readTask<Result>(link: PodLink, onResult: (result: Result) => void | Promise<void>): Promise<boolean> {
    for (let record = await link.next(); record !== null; record = await link.next()) {
      if (record.type === "log") this.progress.log(record.text);
      if (record.type === "result") await onResult(record.result as Result);
      if (record.type === "error") {
        const [reason = "", ...details] = record.text.split("\n");
        this.lose(reason, kindOfExitCode(record.exitCode), details);
        return false;
      }
      // The task's `end` may be among the missing records.
      if (link.loss !== null && (record.type === "end" || (record.type === "alive" && record.isIdle))) break;
      if (record.type !== "end") continue;
      if (!record.isStopped || this.#context.stop.aborted) return !record.isStopped;
      await link.refresh();
      break;
    }
    this.#afterEnd(link);
    return false;
  }

  /** Handles a pod that ended early. Its replacement may continue only if none of its findings can be missing. */
  #afterEnd({ state, loss, output }: PodLink): void {
    if (state.isFatal) this.lose(state.reason ?? "its pod failed", "inconclusive", [...output]);
    else if (loss !== null) this.lose(loss, "inconclusive", [...output]);
    else if (state.isEvicted) this.progress.log(`${state.reason ?? "evicted"}; its results so far are kept`);
  }
}

async function dismiss(link: PodLink): Promise<void> {
  await link.send({ type: "exit" });
  link.close();
}

function podText({ name, node }: PodState): string {
  return node === null ? name : `${name} on ${node}`;
}
