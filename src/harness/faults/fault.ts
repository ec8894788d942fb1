/** The interface that every kind of fault implements, built in or from a plugin. */

import type { Prng } from "../../base/prng.ts";
import type { ClientOptions, EtcdClient } from "../../client/client.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import type { ToxiproxyClient } from "../../toxiproxy/client.ts";
import type { Applications } from "../apps/cluster/applications.ts";
import type { ClusterBuilds, LaunchedCluster } from "../cluster/cluster.ts";
import type { DiskNeeds } from "../cluster/disk-faults.ts";
import type { AdminFailure } from "../model/admin.ts";
import type { Standing, StatedConsequence } from "../model/consequence.ts";
import type { Disarming, FaultMetric, MembershipChange, PowerLoss, RunEvent, Unverified } from "../model/events.ts";
import type { MemberHashes } from "../model/hashes.ts";
import type { RecordCustom } from "../model/history.ts";
import type { RecordedComparison } from "../model/metadata.ts";
import type { Fault, Plan, PlannedFault, ProxyChoice } from "../model/plan.ts";
import type { RestoreFacts } from "../model/restore.ts";
import type { Topology } from "../model/topology.ts";
import type { EffectiveSettings } from "../plan/effective-settings.ts";
import type { FaultSpec } from "../plan/faults.ts";
import type { FlagNumbers } from "./members/requirements.ts";
import type { RoundTrips } from "./network/round-trips.ts";

/** A kind of fault that plans can name. Without `targetCommands`, it needs a cluster that faultline launched. */
export interface FaultKind<Settings = unknown> extends FaultSpec<Settings> {
  /** The fault compacts the store without a history record, so a "compacted" error is not a violation. */
  readonly compacts?: true | ((fault: Fault) => boolean);
  /** How hunts also use the fault on a plan's applications. Default: they do not. */
  readonly appRanges?: FaultKind["ranges"];
  /** The fault exists only for a plan's applications, so a nemesis never chooses it. */
  readonly needsApp?: true;
  /** @internal The cluster loses the fault's members, in the sense of a target file's promise. */
  readonly losesMembers?: true;
  /** @internal The setting `every` switches the fault on and off. */
  readonly flaps?: true;
  /**
   * Flags that members must be started with. If two faults set the same flag, the smaller value applies. `settings` may
   * be empty when a nemesis chooses them later.
   */
  memberFlags?(settings: Partial<Settings>): FlagNumbers;
  /** The kind of disk that members must be started on. `settings` may be empty, as for `memberFlags`. */
  diskNeeds?(settings: Partial<Settings>): DiskNeeds;
  /** The number of members that the fault may add. `settings` may be empty, as for `memberFlags`. */
  spares?(settings: Partial<Settings>): number;
  /** @internal For a fault that changes the members for good, which no nemesis repeats: how many it adds. */
  addsMembers?(settings: Settings, plan: Plan): number;
  /** @internal For a fault that replaces the cluster, which no nemesis repeats: what the new one is made from. */
  restoresFrom?(settings: Settings): RestoreFacts["from"];
  /** Whether the fault needs `cluster.failpoints`. `settings` may be empty, as for `memberFlags`. */
  usesFailpoints?(settings: Partial<Settings>): boolean;
  /** Whether the fault needs `cluster.instruments`. `settings` may be empty, as for `memberFlags`. */
  usesInstruments?(settings: Partial<Settings>): boolean;
  /** Whether the fault needs what Shopify's Toxiproxy lacks. `settings` may be empty, as for `memberFlags`. */
  usesEmbeddedProxy?(settings: Partial<Settings>): boolean;
  /** @internal For a fault that has the setting `as`: whether it needs the packet filter of a private network. */
  dropsPackets?(settings: Settings): boolean;
  /** @internal Whether the fault only records what the members do, so that a hunt does not count it as one. */
  onlyObserves?(settings: Settings): boolean;
  /** Called before the run. Returns why the fault is impossible with these builds, or null if it is possible. */
  refuse?(settings: Settings, builds: ClusterBuilds): string | null;
  /**
   * For `shrink`: settings that name what the fault chose at random, from its own events in a failed run, or null if
   * there are none. Any list in them is then narrowed to what the failure needs.
   */
  pinned?(settings: Settings, events: readonly RunEvent[]): Settings | null;
  /** For `shrink`: the nearest fault that a build without instruments can take. Default: the fault is left out. */
  onStock?(settings: Settings, plan: Plan): Fault;
  /** Injects the fault. A rejection makes the run inconclusive; the registered undo steps run either way. */
  inject(settings: Settings, context: FaultContext): Promise<ActiveFault>;
}

/** @internal A built-in fault must state its consequence, so that none excuses everything by omission. */
export interface BuiltInFault<Settings = unknown> extends FaultKind<Settings> {
  /** The consequence for the reference, as Markdown. It gives the reason wherever that is "everything". */
  readonly explains: string;
  inject(settings: Settings, context: FaultContext): Promise<StatedFault>;
}

/** @internal */
export interface StatedFault extends ActiveFault {
  readonly consequence: StatedConsequence;
}

/** What `inject` may use. */
export interface FaultContext {
  /** The name of this fault in the plan, unique in the run. */
  readonly name: string;
  /** The member that the fault's `after` event concerned. Absent if there is none, or if it is unknown. */
  readonly triggerMember?: string | undefined;
  /** How long the fault is planned to last. */
  readonly durationMs: number;
  /**
   * Aborted when the run is interrupted, or when a crash has cost the store its quorum for good. From then on the fault
   * only needs to be undone.
   */
  readonly interrupted: AbortSignal;
  readonly cluster: LaunchedCluster;
  /** The plan's sites, whose round-trip times the links already have. Absent if it has none. */
  readonly topology?: Topology | undefined;
  /** Absent if the plan has none. */
  readonly apps?: Applications | undefined;
  /** The proxies on every peer link and client port. `peerProxy` and `clientProxy` give their names. */
  readonly toxiproxy: ToxiproxyClient;
  /** @internal The plan's choice of proxy. With faults, only "toxiproxy" is not the embedded one. */
  readonly proxy?: ProxyChoice | undefined;
  /** @internal The settings that the members were launched with. */
  readonly storeSettings?: EffectiveSettings | undefined;
  /** @internal Counts the requests of a client of `member` in the account. Absent if the run keeps none. */
  readonly accountFor?: ((member: string) => ClientOptions["wrapChannel"]) | undefined;
  /** A random number generator, seeded from the run's seed and the fault's name. */
  readonly prng: Prng;
  /**
   * Registers how to reverse the next step; call it before taking that step. Undo steps run in reverse order, and must
   * tolerate being repeated and following a step that failed halfway.
   */
  undo(step: () => Promise<void>): void;
  /** Reports a measurement of the fault's effect. A later metric of the same name replaces it. */
  metric(metric: FaultMetric): void;
  /** Adds a custom entry to the history. */
  readonly record: RecordCustom;
  /** Adds a note to the run's events. */
  log(text: string): void;
  /**
   * Sends one extra, recorded put with a large value, preferably through one of `members`. Returns false without load,
   * or with too many in flight.
   */
  putLarge(members?: readonly string[]): boolean;
  /** Injects another fault and heals it after its duration, or when `ended` aborts. Resolves once writes resume. */
  injectNested(fault: Pick<PlannedFault, "name" | "fault" | "durationMs">, ended: AbortSignal): Promise<void>;
  /**
   * Records that a member exited rather than serve data that this fault damaged. `reason` is its crash signature. If it
   * had started to serve, pass the time since its start as `uptimeNs`, which draws a warning.
   */
  recordRefusal(member: string, reason: string | null, uptimeNs?: number): void;
  /** Records that members reported different hashes, for the `hashes` check. */
  recordDivergence(members: MemberHashes, text: string): void;
  /** @internal Records a comparison of the members' metadata, for the check `converged`. */
  recordComparison(comparison: RecordedComparison): void;
  /** @internal Records a step of a restart or a membership change, from which the floor knows the majority. */
  recordStanding(member: string, standing: Standing, step?: { readonly isDrained: true }): void;
  /** @internal Records a lasting change of the members, which clients and checks then follow. */
  recordMembership(change: MembershipChange): void;
  /** @internal Records that an administrative request was not served, or got a wrong response. */
  recordAdminFailure(failure: AdminFailure): void;
  /** @internal Records that the NOSPACE alarm was disarmed, after which the store must accept writes again. */
  recordDisarming(disarming: Disarming): void;
  /** @internal Records an exception of faultline's own code, after which the run cannot pass. */
  recordBug(error: unknown): void;
  /** @internal Makes a maintenance call, and records when it was under way: see `Consequence.errorsDuringCalls`. */
  maintain<Result>(call: () => Promise<Result>): Promise<Result>;
  /** @internal Whether another fault is in effect now, or the caller may have disturbed the cluster by other means. */
  readonly mayBeDisturbed?: (() => boolean) | undefined;
  /** @internal Absent if no history is recorded. */
  readonly restoreListener?: RestoreListener | undefined;
  /** Records the lock sites at which the fault has acted. */
  recordSites(sites: readonly string[]): void;
  /** Records round-trip times to the members, in nanoseconds. */
  recordRoundTrips(when: "before" | "during" | "after", roundTripsNs: RoundTrips): void;
}

/** Takes the load and the observers of a run from a lost cluster to the restored one. */
export interface RestoreListener {
  /** Lists the leases, users and roles of the member whose state will be restored, through a client pinned to it. */
  listSource(client: EtcdClient): Promise<void>;
  /** The backup is complete, or the survivor has stopped. */
  saved(): void;
  /** Every member has stopped, `downForNs` after the downtime began. */
  lost(downForNs: number): void;
  /** The host, and not the store, has kept the cluster from being restored. */
  broke(reason: string): void;
  /** No client reaches the new cluster until this has resolved. */
  restored(cluster: RestoredCluster): Promise<void>;
  /** Waits for the load's clients, so that their backoff does not use up the next phase. */
  reconnected(): Promise<void>;
}

export interface RestoredCluster {
  readonly facts: RestoreFacts;
  /** The highest revision that a member of the lost cluster has reported. */
  readonly lastRevision: number;
  readonly downtimeNs: number;
  readonly client: EtcdClient;
  /** Yields all keys at a revision, in pages. */
  readonly read: (revision: number) => AsyncIterable<readonly KeyValue[]>;
}

/** A fault that has been injected. With neither `verify` nor `verifyAtEnd`, its effect is taken for granted. */
export interface ActiveFault {
  /** The affected members. */
  readonly members: readonly string[];
  /** One line for the terminal and the report. */
  readonly description: string;
  /** @internal What it can explain, if its members are the voters that the clients talk to. Default: every error. */
  readonly consequence?: StatedConsequence | undefined;
  /** @internal Default: never. */
  readonly powerLoss?: PowerLoss;
  /**
   * Verifies that the fault took effect. Resolves with null if it did, or with what was observed instead, which makes
   * the run inconclusive. `ended` aborts when the fault's time is over. It must not rely on a guarantee under test.
   */
  verify?(ended: AbortSignal): Promise<string | null>;
  /** Keeps a multi-step fault going until `ended` aborts. The undo steps wait for it. Rejects if a step failed. */
  sustain?(ended: AbortSignal): Promise<void>;
  /**
   * Called just before healing, to ask the OS or the proxy whether the fault lasted. Resolves with null if it did, with
   * the reason if not, or with undefined if they cannot tell. It decides when `verify` has not finished.
   */
  verifyAtEnd?(): Promise<string | null | undefined>;
  /** @internal Called after the undo steps: how long TCP may take to retransmit the packets that the fault dropped. */
  silenceMs?(): number;
  /** Called after all undo steps have succeeded. */
  afterHeal?(): Promise<void>;
}

/** A failed step or verification whose cause matters to the caller, as a stuck cluster does to `hunt`. */
export class UnverifiedError extends Error {
  readonly unverified: Unverified;

  constructor(cause: Unverified["cause"], reason: string) {
    super(reason);
    this.unverified = { cause, reason };
  }
}
