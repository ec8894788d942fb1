/** What the main thread and a load worker tell each other. The operations themselves go through shared memory. */
import type { Credentials } from "../../../client/credentials.ts";
import type { TlsOptions } from "../../../env/node/streams-tls.ts";
import type { RelayMemory } from "../../history/relay/entries.ts";
import type { AccountEntry } from "../../model/account.ts";
import type { HostStall } from "../../model/samples.ts";
import type { MixPlan, PhaseOrder } from "../mix.ts";
import type { Share } from "../schedule.ts";

/** A worker's `workerData`. */
export interface WorkerSetup {
  readonly plan: MixPlan;
  readonly share: Share;
  readonly users: readonly Credentials[];
  /** Null for plain TCP. */
  readonly tls: TlsOptions | null;
  /** The monotonic clock at the start of the run, and just before the worker was created. */
  readonly originMs: number;
  readonly createdMs: number;
  /** How long connecting to the members may make no progress. */
  readonly connectMs: number;
  /** Seeds the random choices that are not part of the schedule. */
  readonly seed: number;
  readonly relay: RelayMemory;
  /** The memory of `KvWorkload`, `Values` and `NoSpaceTracker`, through which the workers act as one generator. */
  readonly keyStates: SharedArrayBuffer;
  readonly largePuts: Int32Array;
  readonly refusals: Int32Array;
  /** The memory of the `WriteBudget`, if the load has one. */
  readonly writeBudget: BigInt64Array | undefined;
}

export type ToWorker =
  | ({ readonly kind: "run"; readonly beganNs: number } & Pick<PhaseOrder, "phase" | "leader" | "partMs">)
  | { readonly kind: "restart"; readonly revision: number }
  | { readonly kind: "put-large"; readonly members: readonly string[] | undefined }
  /** Ends the running phase, whereas `abort` also ends all later ones. */
  | { readonly kind: "end-phase" }
  | { readonly kind: "abort" };

export type FromWorker =
  /** The members that could not be reached. */
  | { readonly kind: "opened"; readonly unconnected: readonly string[] }
  /** The phase's last operation has started. `busy` is the event loop's utilization up to then. */
  | { readonly kind: "stopped"; readonly busy: number }
  /** The phase's last operation has ended. `hostStalls` covers the worker's whole life. */
  | {
      readonly kind: "ended";
      readonly unsent: number;
      readonly dropped: readonly AccountEntry[];
      readonly hostStalls: readonly HostStall[];
    }
  /** The worker has exhausted the write budget, and stopped its load. */
  | { readonly kind: "budget-exhausted" }
  /** A requested large put has ended, or will not be sent. */
  | { readonly kind: "large-ended" };
