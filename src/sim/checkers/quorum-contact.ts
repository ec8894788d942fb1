/**
 * Checks that a quorum stands behind every linearizable response: after the request had arrived, a majority of the
 * voters must have spoken to one leader, in its term. A member that responds without that cannot know that it is not
 * behind. Its response is wrong only if it was deposed just then, but this check finds it in a healthy cluster.
 */
import type { MemberId } from "../../base/ids.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Configuration, MemberStatus, Message } from "../../etcd/model.ts";
import type { MemberObserver, Observed } from "../world/observer.ts";
import { machineOf, type World } from "../world/world.ts";
import type { RaftSafety } from "./raft-safety.ts";

const NEVER = Number.NEGATIVE_INFINITY;

/** A configuration with which a member has led, and when the next one replaced it. */
interface Used {
  readonly configuration: Configuration;
  untilUs: number;
}

export class QuorumContact implements MemberObserver {
  readonly #world: World;
  readonly #safety: RaftSafety;
  /** When each machine last sent a message to the leader of its term, by recipient and then by sender. */
  readonly #sentUs: readonly number[][];
  readonly #requestedUs: number[];
  readonly #leaders = new Map<number, Used[]>();

  constructor(world: World, safety: RaftSafety, machines: number) {
    this.#world = world;
    this.#safety = safety;
    this.#sentUs = Array.from({ length: machines }, () => Array<number>(machines).fill(NEVER));
    this.#requestedUs = Array<number>(machines).fill(NEVER);
  }

  sent({ number }: Pick<Observed, "number">, { to, term }: Message): void {
    if (this.#safety.leaderOf(term) !== to) return;
    (this.#sentUs[machineOf(to)] as number[])[number] = this.#world.scheduler.nowUs;
  }

  requested({ number }: Pick<Observed, "number">): void {
    this.#requestedUs[number] = this.#world.scheduler.nowUs;
  }

  observed(
    { number }: Pick<Observed, "number">,
    member: Pick<Member, "configuration">,
    { role }: Pick<MemberStatus, "role">,
  ): void {
    if (role !== "leader") return;
    const configurations = this.#leaders.get(number) ?? [];
    const [last, { configuration }] = [configurations.at(-1), member];
    if (last?.configuration === configuration) return;
    if (last === undefined) this.#leaders.set(number, configurations);
    else last.untilUs = this.#world.scheduler.nowUs;
    configurations.push({ configuration, untilUs: Number.POSITIVE_INFINITY });
  }

  /** Whether a majority has sent something to one leader at or after `sinceUs`. `machines` have the newest changes. */
  hasQuorumSince(sinceUs: number, machines: readonly Pick<Observed, "member">[]): boolean {
    for (const [number, configurations] of this.#leaders) {
      const sentUs = this.#sentUs[number] as number[];
      const hasSpoken = (id: MemberId): boolean =>
        machineOf(id) === number || (sentUs[machineOf(id)] as number) >= sinceUs;
      const isQuorum = ({ voters }: Configuration): boolean => 2 * voters.filter(hasSpoken).length > voters.length;
      if (configurations.some(({ configuration, untilUs }) => untilUs >= sinceUs && isQuorum(configuration)))
        return true;
      // The turn that responds may also have changed the configuration, and has not been observed yet.
      const latest = machines[number]?.member?.configuration;
      if (latest !== undefined && isQuorum(latest)) return true;
    }
    return false;
  }

  /**
   * The time since which a quorum must stand behind a lease response of this machine. A leader that responds itself may
   * not rely on a confirmation that is older than an election timeout: the next leader allows for no more than that.
   */
  leaseProofSinceUs(number: number, arrivedUs: number): number {
    if ((this.#requestedUs[number] as number) >= arrivedUs) return arrivedUs;
    const { scheduler, scenario } = this.#world;
    return Math.max(arrivedUs, scheduler.nowUs - (scenario.electionMs * 1000) / (scenario.clockRates[number] ?? 1) - 1);
  }
}
