/** Combines the rates of some or all members into those of their cluster. */
import { sum } from "../../base/sum.ts";
import { PlanError } from "../plan/error.ts";
import { HAS_LEADER, idOf, type MemberRates, PEER_BYTES } from "./member-rates.ts";

/** Only Go etcd has this gauge. */
export const ACTIVE_PEERS = "etcd_network_active_peers";

export class ClusterRates {
  readonly scraped: readonly MemberRates[];
  /** The size of the cluster, which the peers of any member show. */
  readonly members: number;

  /** Throws `PlanError` unless these are different members of one cluster. */
  constructor(scraped: readonly MemberRates[]) {
    for (const [i, member] of scraped.entries())
      for (const earlier of scraped.slice(0, i)) requirePeers(earlier, member);
    this.scraped = scraped;
    this.members = Math.max(scraped.length, 1 + this.most(countPeers));
  }

  get isPartial(): boolean {
    return this.scraped.length < this.members;
  }

  /** Whether every scraped member exports the metric. */
  has(name: string): boolean {
    return this.scraped.every(({ last }) => last.has(name));
  }

  /** For what every member sees in full. */
  most(read: (member: MemberRates) => number): number {
    return Math.max(...this.scraped.map(read));
  }

  /** For what each member sees of its own clients. Members that were not scraped are assumed to have as many. */
  total(read: (member: MemberRates) => number): number {
    return (sum(this.scraped.map(read)) * this.members) / this.scraped.length;
  }

  /** The growth per second of a counter of what is replicated. */
  replicated(name: string): number {
    return this.most((member) => member.rate(name));
  }

  /** The growth per second of a counter of what members serve to their clients, optionally for one gRPC method. */
  served(name: string, method?: string): number {
    return this.total((member) => member.rate(name, method === undefined ? {} : { grpc_method: method }));
  }
}

/**
 * Go etcd keeps a removed peer's series, but they no longer grow. etcd-ts drops them, and counts no bytes between two
 * followers.
 */
function countPeers(member: MemberRates): number {
  const isCurrent = (To: string): boolean => !member.last.has(ACTIVE_PEERS) || member.rate(PEER_BYTES, { To }) > 0;
  return member.last.values(PEER_BYTES, "To").filter(isCurrent).length;
}

function requirePeers(first: MemberRates, second: MemberRates): void {
  const nameOf = ({ last }: MemberRates): string => idOf(last) || last.values(HAS_LEADER, "instance").join();
  if (nameOf(first) !== "" && nameOf(first) === nameOf(second))
    throw new PlanError(`${second.source}: this member is named twice`);
  const pair = [first.last, second.last];
  if (pair.some((reading) => idOf(reading) === "") || !pair.some((reading) => reading.has(PEER_BYTES))) return;
  const knownIds = ({ last }: MemberRates): readonly string[] => [idOf(last), ...last.values(PEER_BYTES, "To")];
  const knownToFirst = new Set(knownIds(first));
  if (!knownIds(second).some((id) => knownToFirst.has(id)))
    throw new PlanError(`${first.source} and ${second.source} are members of different clusters`);
}
