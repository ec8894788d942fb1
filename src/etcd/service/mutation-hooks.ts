/** The hooks through which a mutant (a deliberately broken server) alters the production server. */

import type { Disk } from "../../env/disk.ts";
import type { Backend } from "../backend/backend.ts";
import type { BackendMutationPoints } from "../backend/mutation-points.ts";
import type { Knobs } from "../knobs.ts";
import type { Member } from "../member/member.ts";
import type { MemberOptions } from "../member/options.ts";
import type { AuthServiceOptions } from "./auth.ts";
import type { ClusterService } from "./cluster.ts";
import type { KvService } from "./kv.ts";
import type { LeaseService } from "./lease.ts";

/** Each hook wraps or replaces one component as the server is assembled. */
export interface MutationHooks {
  /** Replaces the size thresholds. The simulator takes them from its scenario instead. */
  readonly knobs?: Knobs;
  /** Wraps the disk beneath the server, whose syncs the server counts and times. Unused in the simulator. */
  readonly device?: (disk: Disk) => Disk;
  /** Wraps the server's own use of the disk. */
  readonly disk?: (disk: Disk) => Disk;
  /** Mutation points of the store's file. Unused in the simulator, which has no such file. */
  readonly backend?: BackendMutationPoints;
  /** Wraps each opening of the store's file: at startup, and to install a snapshot. Unused in the simulator. */
  readonly openStore?: (open: () => Promise<Backend>) => Promise<Backend>;
  /** Wraps the member's options, including the storage with the entries recovered from the WAL. */
  readonly member?: (options: MemberOptions) => MemberOptions;
  readonly requests?: (requests: ClientRequests, member: Member) => ClientRequests;
  /** Wraps the member as seen by the lease service. */
  readonly lessor?: (member: Member) => Member;
  /** Replaces methods of the Lease service. Unused in the simulator. */
  readonly leases?: (service: LeaseService) => Partial<LeaseService>;
  /** Replaces methods of the Cluster service. Unused in the simulator. */
  readonly membership?: (service: ClusterService, member: Member) => Partial<ClusterService>;
  /** Wraps the hashing and comparing of passwords. Unused in the simulator. */
  readonly passwords?: (passwords: AuthServiceOptions["passwords"]) => AuthServiceOptions["passwords"];
  /** The paths of the RPCs for which the caller's role is not checked. Unused in the simulator. */
  readonly unguardedPaths?: readonly string[];
}

/** The client requests that a mutant can intercept. */
export type ClientRequests = Pick<KvService, "range" | "put" | "deleteRange" | "txn" | "compact">;
