import type { Prng } from "../../base/prng.ts";
import type { Login } from "../../client/login.ts";
import type { Clock } from "../../env/clock.ts";
import type { StreamAddress, StreamNetwork } from "../../env/streams.ts";
import type { Recorder } from "../history/recorder.ts";
import type { Ability } from "../model/capabilities.ts";
import type { RunEvent } from "../model/events.ts";
import type { LoadWords } from "../plan/load.ts";
import type { Keys } from "./keys.ts";
import type { KvWorkload } from "./kv.ts";
import type { Watcher } from "./watch.ts";

/** The cluster is not as the load needs it: unreachable, or not empty. */
export class LoadError extends Error {
  override readonly name = "LoadError";
}

export interface LoadMember {
  readonly name: string;
  readonly address: StreamAddress;
  /** Default http. */
  readonly scheme?: "http" | "https";
  /** Where its /metrics are. Absent: nobody looks at them. */
  readonly metricsUrl?: string;
}

/** Something that a plan can have go on beside its operations: one file in kinds/, and one line in the catalogue. */
export interface LoadKind<Settings = unknown> extends LoadWords<Settings> {
  /** A plan whose target lacks one is refused before the run. */
  readonly needs: readonly Ability[];
  /** So many of the run's last keys are its own: the operations leave them alone. */
  readonly ownKeys: number;
  /** It writes keys of its own that no record has: the store's revision moves by itself then. */
  readonly writesBeside?: true;
  /** Once, before the first phase. Rejects with `LoadError` when the store does not let it begin; nothing stays open then. */
  open(settings: Settings, context: LoadContext): Promise<SideLoad>;
}

/** What the operations' driver shares with what goes on beside them. */
export interface LoadContext {
  readonly members: readonly LoadMember[];
  /** Who leads just now; null: nobody known. */
  leader(): Promise<string | null>;
  /** As whom clients call, and who may do everything; absent: nobody asks. */
  readonly login?: Login | undefined;
  readonly operator?: Login | undefined;
  readonly network: StreamNetwork;
  readonly clock: Clock;
  /** `clock.monotonicMs()` when the run began. */
  readonly originMs: number;
  /** Since then. */
  readonly nowNs: () => number;
  readonly prng: Prng;
  /** After this a request is over, of unknown outcome. */
  readonly deadlineMs: number;
  /** The load is to stop. */
  readonly signal: AbortSignal;
  readonly keys: Keys;
  readonly workload: KvWorkload;
  readonly recorder: Recorder;
  /** On the members in turn. */
  readonly watchers: readonly Watcher[];
  readonly onEvent: (event: RunEvent) => void;
}

/** A kind of load in a run. */
export interface SideLoad {
  /** What it does while the operations of a phase (its number) are started: until `ended`, resolving when its last request is over. */
  during?(phase: number, ended: AbortSignal): Promise<void>;
  /** Once, after the last phase: what it wants to know at last. */
  finish?(): Promise<void>;
  /** Takes back what would stay in a store that goes on without the run; also after an abort. */
  withdraw?(): Promise<void>;
  /** Ends its streams, timers and connections. May be called more than once. */
  close(): void;
}
