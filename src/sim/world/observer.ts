/** How checkers and the detection of transitions see a member: only through the interfaces that it is started with. */
import type { MemberId } from "../../base/ids.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { MemberStorage } from "../../etcd/member/storage.ts";
import type { MemberStatus, Message } from "../../etcd/model.ts";
import type { Batch } from "../checkers/known-log.ts";

/** What observers may know of a machine and its running process. */
export interface Observed {
  readonly number: number;
  readonly name: string;
  /** Simulated time without most of the pauses. A member counts its timeouts in ticks, which a pause skips. */
  readonly runningUs: number;
  readonly member: Member | null;
  readonly storage: MemberStorage | null;
  readonly process: { readonly isStopping: boolean } | null;
  /** What the member last told its transport. */
  readonly tap: {
    readonly peers: ReadonlyMap<MemberId, readonly string[]>;
    readonly removed: ReadonlySet<MemberId>;
    readonly isReceiving: boolean;
  };
}

export interface MemberObserver {
  /** A new process has opened its storage. */
  started?(machine: Observed): void;
  /** The member hands a message to its transport, which may lose it. */
  sent?(machine: Observed, message: Message): void;
  /** The member is given a message, and will step it in its next turn. */
  arrived?(machine: Observed, message: Message): void;
  /** The member sends a request to a peer. */
  requested?(machine: Observed, peer: number): void;
  /** The member has appended a batch to its WAL, and `RaftSafety` knows it. `replaces` if it overwrites entries. */
  written?(machine: Observed, batch: Batch, replaces: boolean): void;
  /** An event that may have changed the member is over, and `RaftSafety` has seen the result. */
  observed?(machine: Observed, member: Member, status: MemberStatus): void;
}
