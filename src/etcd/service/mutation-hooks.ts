import type { Disk } from "../../env/disk.ts";
import type { BackendDecisions } from "../backend/mutation-points.ts";
import type { Member } from "../member/member.ts";
import type { MemberOptions } from "../member/options.ts";
import type { KvService } from "./kv.ts";

/** How a server broken on purpose differs from the healthy one: what it is made of is wrapped as it is handed over. */
export interface MutationHooks {
  readonly disk?: (disk: Disk) => Disk;
  /** Of the store's file: the simulator has none. */
  readonly backend?: BackendDecisions;
  /** Also sees what the log gave back at the start. */
  readonly member?: (options: MemberOptions) => MemberOptions;
  readonly requests?: (requests: ClientRequests) => ClientRequests;
  /** The member as those see it who count the time of leases. */
  readonly lessor?: (member: Member) => Member;
}

/** What clients may ask of a member. */
export type ClientRequests = Pick<KvService, "range" | "put" | "deleteRange" | "txn" | "compact">;
