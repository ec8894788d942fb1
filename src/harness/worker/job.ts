/** The Job of a fan-out as the coordinator sees it, and the polling that all shards share. */
import type { Clock } from "../../env/clock.ts";

/** How often the Job's state is read while a shard waits for a change. */
const POLL_MS = 1000;

export interface PodState {
  readonly name: string;
  /** The pod's shard, from 1. */
  readonly shard: number;
  readonly node: string | null;
  readonly phase: "pending" | "running" | "ended";
  /** Whether the cluster is taking the pod away, or has done so: a drain, preemption or node pressure. */
  readonly isEvicted: boolean;
  /** Why the pod is pending, or how it ended. */
  readonly reason: string | null;
  /** Whether waiting cannot help: the pod will never start, or it failed in a way that is not retried. */
  readonly isFatal: boolean;
}

export interface JobState {
  readonly pods: readonly PodState[];
  /** The shards that will get no further pod. */
  readonly failedShards: readonly number[];
  /** Why the Job has failed as a whole. */
  readonly failure: string | null;
  /** Why the Job cannot create pods at present, such as an exhausted quota. */
  readonly warning: string | null;
}

/** A running Job. Each method retries transient failures, and rejects with an error whose message is one line. */
export interface ShardJob {
  read(): Promise<JobState>;
  /** Passes on each line of the pod's log, from its start. Resolves once the pod has ended or is gone. */
  followLog(pod: string, onLine: (line: string) => void, signal: AbortSignal): Promise<void>;
  /** Rejects unless the running pod has this build of faultline. */
  checkImage(pod: string, signal: AbortSignal): Promise<void>;
  /** Writes a file into the worker's inbox. */
  deliver(pod: string, file: string, text: string, signal: AbortSignal): Promise<void>;
  /** Copies the content of a folder in the pod into an existing local folder. */
  download(pod: string, from: string, to: string): Promise<void>;
}

/** Reads the Job's state on demand. All shards that wait at the same time share one request. */
export class JobPoller {
  /** When a shard last had a running pod, or else when the Job was created. */
  activeMs: number;
  readonly #job: ShardJob;
  readonly #clock: Clock;
  #next: Promise<JobState | Error> | null = null;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(job: ShardJob, clock: Clock) {
    this.#job = job;
    this.#clock = clock;
    this.activeMs = clock.monotonicMs();
  }

  /** A state that is read after this call, or the error that prevented it. Never rejects. */
  fresh(): Promise<JobState | Error> {
    this.#next ??= new Promise((resolve) => {
      this.#clock.after(this.#lastMs + POLL_MS - this.#clock.monotonicMs(), () => {
        this.#next = null;
        this.#lastMs = this.#clock.monotonicMs();
        this.#job.read().then(resolve, resolve);
      });
    });
    return this.#next;
  }
}
