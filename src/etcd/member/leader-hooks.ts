/** Connects a leader-only component (the lessor) to the member: it receives role changes, ticks and peers' requests. */
import type { MemberId, Term } from "../../base/ids.ts";
import type { Leadership } from "../model.ts";

/** Notified when this member gains or loses leadership. */
export interface LeaderListener {
  promote(term: Term, nowMs: number): void;
  demote(): void;
  /** Called on every tick, whatever this member's role. */
  tick(nowMs: number): void;
  /** Called when the member stops. */
  stop(): void;
}

/** Handles a peer's request. Resolves with the response, or null if there is none. */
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
