/**
 * Publishes the member's name and client URLs through Raft after startup, retrying until the entry is applied locally.
 * The member serves no client before that: the entry proves that its state is current (docs/internals/decisions.md,
 * D4).
 */
import { hex } from "../../base/ids.ts";
import type { Outcome } from "../apply/applier.ts";
import type { MemberOptions } from "./options.ts";
import type { Command } from "./proposals.ts";

export class Publisher {
  readonly #published = Promise.withResolvers<void>();
  /** Resolves once the publish entry is applied and `mayServe` has returned true. */
  readonly done: Promise<void> = this.#published.promise;
  #isDone = false;
  readonly #options: MemberOptions;
  readonly #propose: (command: Command) => Promise<Outcome>;

  constructor(options: MemberOptions, propose: (command: Command) => Promise<Outcome>) {
    this.#options = options;
    this.#propose = propose;
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Proposes the entry. It is idempotent, so this may be called again while an earlier attempt is pending. */
  async publish(isEnded: () => boolean): Promise<void> {
    const { identity, name, clientUrls, trace, clock, heartbeatMs, mayServe } = this.#options;
    const memberAttributes = { name, clientUrls };
    const outcome = await this.#propose({ clusterMemberAttrSet: { memberId: identity.member, memberAttributes } });
    if (isEnded() || this.#isDone) return;
    if (outcome.kind === "refused") {
      trace.warn("failed to publish local member to cluster through raft", { error: outcome.error.message });
      clock.after(heartbeatMs, () => void this.publish(isEnded));
      return;
    }
    trace.info("published local member to cluster through raft", {
      "local-member-id": hex(identity.member),
      "cluster-id": hex(identity.cluster),
      name,
      "client-urls": clientUrls,
    });
    if (mayServe !== undefined && !(await mayServe())) return;
    this.#isDone = true;
    this.#published.resolve();
  }
}
