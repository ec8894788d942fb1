/** What a member does beside leading as long as it leads, and what its peers may ask of it: both belong to whoever was assigned them. */
import type { MemberId, Term } from "../../base/ids.ts";
import type { Leadership } from "../model.ts";

/** Told when this member's office begins and ends. */
export interface LeaderListener {
  promote(term: Term, nowMs: number): void;
  demote(): void;
  /** Once a tick, whoever leads. */
  tick(nowMs: number): void;
  /** This member has ended. */
  stop(): void;
}

/** Answers a peer's question; null: no answer. */
export type PeerRequestHandler = (from: MemberId, request: Uint8Array) => Promise<Uint8Array | null>;

export class LeaderHooks {
  #listener: LeaderListener | null = null;
  #handler: PeerRequestHandler | null = null;

  register(listener: LeaderListener, handler: PeerRequestHandler): void {
    this.#listener = listener;
    this.#handler = handler;
  }

  leadershipChanged(before: Leadership, { role, term }: Leadership, nowMs: number): void {
    if (before.role === role && before.term === term) return;
    if (before.role === "leader") this.#listener?.demote();
    if (role === "leader") this.#listener?.promote(term, nowMs);
  }

  tick(nowMs: number): void {
    this.#listener?.tick(nowMs);
  }

  async handlePeerRequest(from: MemberId, request: Uint8Array): Promise<Uint8Array | null> {
    return (await this.#handler?.(from, request)) ?? null;
  }

  stop(): void {
    this.#listener?.stop();
    this.#handler = null;
  }
}
