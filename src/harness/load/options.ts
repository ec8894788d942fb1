/** What the load generator is given: the cluster, the plan and its environment. */

import type { Prng } from "../../base/prng.ts";
import type { Login } from "../../client/login.ts";
import type { Clock } from "../../env/clock.ts";
import type { TlsOptions } from "../../env/node/streams-tls.ts";
import type { StreamNetwork } from "../../env/streams.ts";
import type { LimitOptions } from "../history/limits.ts";
import type { RunEvent } from "../model/events.ts";
import type { Plan } from "../model/plan.ts";
import type { Profile, StoreTraits } from "../model/store-traits.ts";
import type { ConfiguredPlan } from "../plan/effective-settings.ts";
import type { LoadMember, WorkloadKind } from "./kind.ts";
import type { WriteBudget } from "./write-budget.ts";

const OPEN_MS = 10_000;

export interface LoadOptions extends LimitOptions {
  readonly members: readonly LoadMember[];
  /** Members that may join later. They get operations while they respond. See `Roster` for those that stay. */
  readonly spares?: readonly LoadMember[];
  /** The plan, including each workload's settings under the workload's name. */
  readonly plan: Pick<Plan, "keys" | "clients" | "phases" | "topology"> &
    ConfiguredPlan &
    Readonly<Record<string, unknown>>;
  /** The API that the store offers. The plan must fit it. Default: etcd. */
  readonly profile?: Profile;
  /** Where the store differs from etcd by design. Default: nowhere. */
  readonly deviations?: StoreTraits["deviations"];
  /** The requests that the store refuses. The plan must not need them. Default: none. */
  readonly lacks?: StoreTraits["lacks"];
  /** The kinds of workload that the plan may name. */
  readonly workloads: readonly WorkloadKind[];
  /** The users that the clients log in as, round-robin, and root. Absent if authentication is off. */
  readonly logins?: { readonly clients: readonly Login[]; readonly operator: Login } | undefined;
  /** Counts the puts of the whole load. Absent unless the store's quota is guarded. */
  readonly writeBudget?: WriteBudget | undefined;
  /** The most requests per second of the preload, the final reads and the recovery probe. Default: no limit. */
  readonly maxRate?: number | undefined;
  /** The start of the plan's key prefix that the workloads' keys must have too. Default: none. */
  readonly rootPrefix?: string | undefined;
  readonly network: StreamNetwork;
  /** What `network` was made with, if it speaks TLS. Workers make their own network, and use Node's clock. */
  readonly tls?: TlsOptions | undefined;
  readonly clock: Clock;
  /** `clock.monotonicMs()` when the run began: the origin of all recorded times. */
  readonly originMs: number;
  readonly prng: Prng;
  /** Stops the load: no new operation starts, and those in flight finish by their deadline. */
  readonly signal: AbortSignal;
  /** Takes the place of `signal` for the workloads, whose last steps may have to end sooner. */
  readonly workloadSignal?: AbortSignal;
  /** Whether the member is down for good after a crash. Default: none is. */
  readonly isLost?: (member: string) => boolean;
  /** Receives `phase-started`, `phase-ended` and the workloads' events as they happen. */
  readonly onEvent: (event: RunEvent) => void;
  /** Returns the current leader, or null if none is known. Default: always null. */
  readonly leader?: () => Promise<string | null>;
  /** How long connecting to the members, or creating the watches, may make no progress. Default: 10 s. */
  readonly openMs?: number;
  /** Called if a phase has not reached its `untilRequests`. */
  readonly onShortfall?: (reason: string) => void;
}

export function openMsOf({ openMs }: LoadOptions): number {
  return openMs ?? OPEN_MS;
}
