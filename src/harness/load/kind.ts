/** The interface that every kind of workload implements, built in or from a plugin. */

import type { Prng } from "../../base/prng.ts";
import type { EtcdClient } from "../../client/client.ts";
import type { Login } from "../../client/login.ts";
import type { Clock } from "../../env/clock.ts";
import type { TlsSecrets } from "../../env/node/streams-tls.ts";
import type { StreamAddress, StreamNetwork } from "../../env/streams.ts";
import type { Amounts } from "../history/limits.ts";
import type { Recorder } from "../history/recorder.ts";
import type { RecoveryFailure } from "../model/account.ts";
import type { Capability } from "../model/capabilities.ts";
import type { RunEvent } from "../model/events.ts";
import { EnvironmentError } from "../model/exit.ts";
import type { RecordCustom } from "../model/history.ts";
import type { Plan } from "../model/plan.ts";
import type { Deviation, HasTraits, Profile } from "../model/store-traits.ts";
import type { WorkloadSpec } from "../plan/workloads.ts";
import type { Accountant } from "./account/accountant.ts";
import type { Canceller } from "./cancel/canceller.ts";
import type { Keys } from "./keys.ts";
import type { KvWorkload } from "./kv.ts";
import type { Watcher } from "./watch.ts";

/** The load cannot start: the cluster is unreachable, or already has keys under the run's prefix. */
export class LoadError extends EnvironmentError {
  override readonly name = "LoadError";
}

export interface LoadMember {
  readonly name: string;
  readonly address: StreamAddress;
  /** The URL scheme of the member's client endpoint. Default: http. */
  readonly scheme?: "http" | "https";
  /** The base URL of the member's /metrics. If absent, they are not read. */
  readonly metricsUrl?: string;
}

/** A workload that runs alongside the phases' operation mix. A plan enables it with a top-level key of its name. */
export interface WorkloadKind<Settings = unknown> extends WorkloadSpec<Settings> {
  /**
   * Capabilities that the target must have; otherwise the plan is refused before the run. A workload that uses more of
   * the API than kube-apiserver does must list "etcd-api". Default: none.
   */
  readonly requires?: readonly Capability[];
  /** @internal What these settings require in addition. */
  requiresWith?(settings: Settings): readonly Capability[];
  /** @internal The keys to set so that the workload sends only what `store` offers. Null if too little is left. */
  narrowedTo?(settings: Settings, store: HasTraits): Readonly<Record<string, unknown>> | null;
  /** The number of keys at the end of the key space that the operation mix must not touch. Default: 0. */
  readonly reservedKeys?: number;
  /** Every write of the workload is recorded as an operation, so the checks may treat a revision gap as a violation. */
  readonly recordsAllWrites?: true;
  /** @internal The workload compacts regularly and records that, which lets a run in epochs forget old revisions. */
  readonly compacts?: true;
  /** @internal About what the workload adds to the history in a second, if the store keeps up. */
  recordsPerSecond?(settings: Settings, plan: Plan): Partial<Amounts>;
  /** @internal About what the workload adds to the memory of a run in epochs, for each key that has been written. */
  bytesPerKey?(settings: Settings, plan: Plan): number;
  /** @internal An estimate of the largest number of leases that the workload has in the store at once. Default: 0. */
  mostLeases?(settings: Settings, plan: Plan): number;
  /** @internal An estimate of the most keys that the workload writes or deletes in that time. Default: no limit. */
  mostWrites?(settings: Settings, seconds: number): number;
  /** @internal The timeout of the workload's reads, if it is not the plan's. */
  readDeadlineMs?(settings: Settings): number | undefined;
  /** @internal Whether the workload's records are so large with this plan that the history must have version 3. */
  needsCompactRecords?(plan: Plan): boolean;
  /** @internal The workload sends on a schedule, so a slow store does not lower `recordsPerSecond`. */
  readonly isScheduled?: true;
  /** Called once, before the first phase. If it rejects, it must leave nothing open. */
  open(settings: Settings, context: WorkloadContext): Promise<Workload>;
}

/** What a workload may use. */
export interface WorkloadContext {
  /** The initial members. Once one is removed for good, its `address` leads to another, whose `name` it then has. */
  readonly members: readonly LoadMember[];
  /** @internal The member that one of `members` stands for now, for a client that does not use `network`. */
  readonly resolve?: (member: LoadMember) => LoadMember;
  /** @internal The members that the cluster has now, including those that a lasting change has added. */
  readonly currentMembers: () => readonly LoadMember[];
  /** The API that the store offers. Default: etcd. */
  readonly profile?: Profile | undefined;
  /** @internal Where the store departs from etcd by design. Default: nowhere. */
  readonly deviations?: readonly Deviation[] | undefined;
  /** The current leader's name, or null if none is known. */
  leader(): Promise<string | null>;
  /**
   * A client that talks to one member through its proxy and never retries, so that each call is one request. It is
   * logged in if the plan has users, and closed when the load ends. Throws for an unknown member.
   */
  client(member: string): EtcdClient;
  /** A prefix for the workload's own keys, outside the key space that the built-in checks observe. */
  readonly keyPrefix: string;
  /** @internal The start of `keys.prefix` that all keys must have, because the user's rights may end there. */
  readonly rootPrefix?: string | undefined;
  /** Adds a custom entry to the history. */
  readonly record: RecordCustom;
  /** Nanoseconds since the run began: the clock of the history. */
  readonly nowNs: () => number;
  /** A random number generator, seeded from the run's seed. */
  readonly prng: Prng;
  /** The request timeout. A write that times out has an unknown outcome. */
  readonly deadlineMs: number;
  /** @internal The planned length of all phases together. */
  readonly plannedMs: number;
  /** Aborted when the run is interrupted, and after the last phase if a crash has cost the store its quorum. */
  readonly signal: AbortSignal;
  /** @internal Whether the member is down for good after a crash. Default: none is. */
  readonly isLost?: ((member: string) => boolean) | undefined;
  /** The credentials of an ordinary client, and of root. Absent if authentication is off. */
  readonly login?: Login | undefined;
  readonly operator?: Login | undefined;
  readonly network: StreamNetwork;
  /** The certificates for https members, which only a client that does not use `network` needs. */
  readonly tls?: TlsSecrets | undefined;
  readonly clock: Clock;
  /** `clock.monotonicMs()` when the run began. */
  readonly originMs: number;
  /** The key space of the operation mix. */
  readonly keys: Keys;
  /** Sends and records operations on that key space. */
  readonly kv: KvWorkload;
  readonly recorder: Recorder;
  /** @internal Accounts for the workload's requests. `client` and each `Link` with this context use it. */
  readonly accountant: Accountant;
  /** @internal Cancels requests of `client` and of each `Link` with this context, if the plan says so. */
  readonly canceller?: Canceller | undefined;
  /** The plan's watchers, assigned to the members round-robin. */
  readonly watchers: readonly Watcher[];
  readonly onEvent: (event: RunEvent) => void;
}

/** An opened workload. It needs at least one of `during`, `finish`, `cleanUp` and `close`. */
export interface Workload {
  /** Runs during the phase with this index, until `ended` aborts. Resolves when its last request has ended. */
  during?(phase: number, ended: AbortSignal): Promise<void>;
  /** Called when the fault `restore` has restored the cluster at `revision`, before any client can reach it. */
  restartAt?(revision: number): void;
  /** Called once after the last phase, with all faults healed, for final reads. */
  finish?(): Promise<void>;
  /** @internal What the members still owe the workload's open streams after `finish`. It is polled until empty. */
  outstanding?(): readonly RecoveryFailure[];
  /**
   * @internal The recovery probes of shapes that are not gRPC requests. Each resolves with the reason of its error, or
   * null. They run between two calls of `close`.
   */
  readonly probes?: ShapeProbes;
  /** Removes what the workload left outside `keyPrefix` in an external cluster. Also called after an interrupt. */
  cleanUp?(): Promise<void>;
  /** Ends the workload's own streams, timers and connections. May be called more than once. */
  close?(): void;
}

/** Recovery probes by the name of their shape. */
export type ShapeProbes = Readonly<
  Record<string, (member: LoadMember, key: string, deadlineMs: number) => Promise<string | null>>
>;
