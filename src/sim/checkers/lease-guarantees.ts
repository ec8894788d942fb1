/**
 * Checks the lease guarantees against the committed log. Times are the simulator's true time, with TTLs measured on the
 * fastest clock in the cluster.
 *
 * - A lease that was not revoked lasts at least the TTL of each acknowledged grant and keepalive, counted from the
 *   request.
 * - It also lasts its full TTL (or the checkpointed remainder) under the leader that expires it, plus one election
 *   timeout if an earlier leader granted it.
 * - No checkpoint is so short that a leader elected now would expire the lease earlier than was acknowledged.
 * - For a lease that is not being renewed, a leader reports at most the TTL it inherited plus one election timeout.
 */
import type { Entry } from "../../etcd/model.ts";
import type { LeaseRecord } from "../../harness/model/history.ts";
import type { World } from "../world/world.ts";
import type { RaftSafety } from "./raft-safety.ts";
import { inheritedTtl, type LeaseListener, type ModelLease } from "./reference-leases.ts";

interface Guarantee {
  untilUs: number;
  /** Describes the grant or keepalive response that set `untilUs`, for failure messages. */
  text: string;
  /** The remaining TTL in the last checkpoint; null if it is the full TTL, or the lease has ended. */
  leftSeconds: number | null;
  renewalSentUs: number;
  isRevokeSent: boolean;
  grantedUs: number;
  /** When the lease's expiry was committed. */
  expiredUs: number | null;
}

/** Upper bound on how long a keepalive can be in flight, allowing for partitions and paused processes. */
const RENEWAL_IN_FLIGHT_MAX_US = 20_000_000;

export class LeaseGuarantees implements LeaseListener {
  readonly #world: World;
  readonly #safety: RaftSafety;
  readonly #leases = new Map<bigint, Guarantee>();
  readonly #records: LeaseRecord[] = [];
  /** The rate of the fastest clock, relative to true time. */
  readonly #fastest: number;

  constructor(world: World, safety: RaftSafety) {
    this.#world = world;
    this.#safety = safety;
    this.#fastest = Math.max(...world.scenario.clockRates);
  }

  /** History records for the harness's lease check, in true time. Leaves out leases that a client tried to revoke. */
  get records(): readonly LeaseRecord[] {
    return this.#records.filter(({ lease }) => this.#leases.get(BigInt(`0x${lease}`))?.isRevokeSent === false);
  }

  renewalSent(id: bigint): void {
    this.#of(id).renewalSentUs = this.#world.scheduler.nowUs;
  }

  /** When a keepalive for the lease was last sent; -Infinity if none was. */
  renewalSentUs(id: bigint): number {
    return this.#of(id).renewalSentUs;
  }

  /** The time before which the lease may not expire, by the responses so far. */
  keptUntilUs(id: bigint): number {
    return this.#of(id).untilUs;
  }

  /** When the lease's grant was committed. */
  grantedUs(id: bigint): number {
    return this.#of(id).grantedUs;
  }

  /** After a revoke request, the lease may end at any time. */
  revokeSent(id: bigint): void {
    this.#of(id).isRevokeSent = true;
  }

  /** Records the response to a grant, keepalive or time-to-live request. A TTL of 0 or less means "lease not found". */
  recordResponse(id: bigint, action: LeaseRecord["action"], member: string, startUs: number, ttlSeconds: number): void {
    const lease = id.toString(16);
    // A request that is concurrent with the grant may not find the lease yet.
    if (ttlSeconds <= 0 && this.#of(id).grantedUs > startUs) return;
    const [startNs, endNs] = [startUs * 1000, this.#world.scheduler.nowNs];
    const outcome = { kind: "ok", ttlSeconds: ttlSeconds / this.#fastest } as const;
    this.#records.push({ type: "lease", lease, action, member, startNs, endNs, outcome });
    if (action === "time-to-live" || ttlSeconds <= 0) return;
    const guarantee = this.#of(id);
    const untilUs = startUs + (ttlSeconds * 1e6) / this.#fastest;
    if (untilUs > guarantee.untilUs) {
      guarantee.untilUs = untilUs;
      guarantee.text = `${member} acknowledged a ${action} sent at ${seconds(startUs)} with a TTL of ${ttlSeconds} s`;
    }
    if (guarantee.expiredUs !== null) this.#expect(id, guarantee.expiredUs, guarantee.untilUs, guarantee.text);
    else this.#expectCheckpointSuffices(id, guarantee);
  }

  /** Checks a time-to-live response that can only have come from the leader of `term`. */
  checkReportedTtl(lease: ModelLease, term: number, ttlSeconds: number): void {
    const ledSinceUs = this.#safety.ledSinceUs(term);
    if (this.#of(lease.id).renewalSentUs > ledSinceUs - RENEWAL_IN_FLIGHT_MAX_US) return;
    const found = inheritedTtl(term, lease);
    if (found < lease.ttlSeconds) this.#world.count("checkpoints that a new leader heeds");
    this.#world.check(ttlSeconds * 1000 <= found * 1000 + this.#world.scenario.electionMs, "lease promise", () => {
      const left = `lease ${lease.id.toString(16)} has ${ttlSeconds} s left at the leader of term ${term}`;
      return `${left}, which inherited ${found} s, and it was not renewed since`;
    });
  }

  checkpointed({ id, checkpoint }: ModelLease): void {
    const { remainingSeconds } = checkpoint;
    this.#world.count(remainingSeconds === null ? "checkpoints taken back" : "checkpoints");
    const guarantee = this.#of(id);
    guarantee.leftSeconds = remainingSeconds;
    this.#expectCheckpointSuffices(id, guarantee);
  }

  #expectCheckpointSuffices(id: bigint, { leftSeconds, untilUs, text }: Guarantee): void {
    if (leftSeconds === null) return;
    const { scheduler, scenario } = this.#world;
    const keptUs = scheduler.nowUs + ((leftSeconds * 1000 + scenario.electionMs) * 1000) / this.#fastest;
    this.#world.check(keptUs >= untilUs, "lease promise", () => {
      const left = `the log has a checkpoint of ${leftSeconds} s for lease ${id.toString(16)}`;
      return `${left}: the next leader would expire it at ${seconds(keptUs)}, before ${seconds(untilUs)}, though ${text}`;
    });
  }

  granted({ id }: ModelLease): void {
    this.#of(id).grantedUs = this.#world.scheduler.nowUs;
  }

  ended(lease: ModelLease, { term }: Entry): void {
    const { id, ttlSeconds, granted } = lease;
    const guarantee = this.#of(id);
    guarantee.leftSeconds = null;
    if (guarantee.isRevokeSent) return;
    const { nowUs } = this.#world.scheduler;
    guarantee.expiredUs = nowUs;
    this.#world.count("leases expired");
    this.#expect(id, nowUs, guarantee.untilUs, guarantee.text);
    const { electionMs } = this.#world.scenario;
    const ledSinceUs = this.#safety.ledSinceUs(term);
    if (granted.term === term) {
      const untilUs = guarantee.grantedUs + (ttlSeconds * 1e6) / this.#fastest;
      this.#expect(id, nowUs, untilUs, `it was granted at ${seconds(guarantee.grantedUs)}`);
      return;
    }
    const found = inheritedTtl(term, lease);
    if (found < ttlSeconds) this.#world.count("leases expired that a checkpoint had shortened");
    const wholeMs = found * 1000 + electionMs;
    const untilUs = ledSinceUs + (wholeMs * 1000) / this.#fastest;
    this.#expect(id, nowUs, untilUs, `the leader of term ${term} was elected at ${seconds(ledSinceUs)}`);
  }

  #expect(id: bigint, endedUs: number, untilUs: number, why: string): void {
    this.#world.check(endedUs >= untilUs, "lease promise", () => {
      const early = `lease ${id.toString(16)} expired at ${seconds(endedUs)}, before ${seconds(untilUs)}`;
      return `${early}, and was not revoked: ${why}`;
    });
  }

  #of(id: bigint): Guarantee {
    let guarantee = this.#leases.get(id);
    if (guarantee === undefined) {
      guarantee = {
        untilUs: 0,
        text: "",
        leftSeconds: null,
        renewalSentUs: Number.NEGATIVE_INFINITY,
        isRevokeSent: false,
        grantedUs: Number.POSITIVE_INFINITY,
        expiredUs: null,
      };
      this.#leases.set(id, guarantee);
    }
    return guarantee;
  }
}

function seconds(us: number): string {
  return `${(us / 1e6).toFixed(3)} s`;
}
