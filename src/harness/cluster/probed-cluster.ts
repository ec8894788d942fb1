/** The queries of `Cluster`, which are the same for launched and external clusters. */
import type { Prng } from "../../base/prng.ts";
import type { HttpResponse } from "../host/member-http.ts";
import type { RevisionOptions } from "../model/hashes.ts";
import type { MemberStatus } from "../targets/target.ts";
import { MemberProbe, type ProbeOptions } from "./probe.ts";
import type { Scrape } from "./scrape.ts";

type ByMember<T> = Readonly<Record<string, T>>;

/** How long a watch for the leader waits for the other members once a majority has responded. */
const STRAGGLER_TIMEOUT_MS = 50;

/** Sends each query to all current members concurrently. See `Cluster` for what the queries return. */
export abstract class ProbedCluster {
  abstract readonly members: readonly { readonly name: string }[];
  readonly #probes: ReadonlyMap<string, MemberProbe>;
  /** Member names by member ID, learned from the members' status responses. */
  readonly nameOfId: Map<bigint, string> = new Map();
  /** Go etcd panics on a Status request after its removal (etcd-io/etcd#21966), which would hide every other result. */
  protected readonly leaving: Set<string> = new Set();
  /** The members whose process has ended since their last status. Their peers may still name them as the leader. */
  protected readonly ended: Set<string> = new Set();
  /** The members that have responded to nothing since a query for their revision failed. */
  readonly #silent = new Set<string>();
  /** The silent members to which a query is under way in the background. */
  readonly #retried = new Set<string>();

  /** `endpoints` maps the name of every member and spare to its direct client URL. */
  constructor(endpoints: ReadonlyMap<string, string>, prng: Prng, options: ProbeOptions) {
    this.#probes = new Map([...endpoints].map(([name, url]) => [name, new MemberProbe(url, prng.fork(), options)]));
  }

  async leader(
    onLeaderless?: (member: string, term: number) => void,
  ): Promise<{ readonly member: string; readonly term: number } | null> {
    const requests = this.members.map(async ({ name }) => {
      const probe = this.probeOf(name);
      const status = this.expectsRemoval(name) ? null : await this.#status(probe, name);
      // Waiting for this term would delay the news of a leader that the other members have elected.
      if (status?.leaderId === 0n && onLeaderless !== undefined)
        void probe.currentTerm().then((term) => onLeaderless(name, term ?? status.term));
      return status;
    });
    const statuses = await (onLeaderless === undefined ? Promise.all(requests) : withoutStragglers(requests));
    let newest: MemberStatus | null = null;
    for (const status of statuses)
      if (status !== null && status.leaderId !== 0n && status.term > (newest?.term ?? -1)) newest = status;
    const member = newest === null ? undefined : this.nameOfId.get(newest.leaderId);
    if (newest === null || member === undefined) return null;
    // Followers name a leader that has ended or stepped down until their election timeout. A watcher of elections
    // wants to learn of that leader's term all the same.
    const { leaderId, term } = newest;
    const denies = statuses.some((status) => status?.memberId === leaderId && status.leaderId !== leaderId);
    // A member that gets no Status request cannot show that it is back.
    const hasEnded = this.ended.has(member) && !this.leaving.has(member) && !this.expectsRemoval(member);
    return onLeaderless === undefined && (denies || hasEnded) ? null : { member, term };
  }

  revisions({ skipsSilent = false }: RevisionOptions = {}): Promise<ByMember<number | null>> {
    return this.#probeAll(async (probe, name) => {
      if (!skipsSilent || !this.#silent.has(name)) return await this.#revision(probe, name);
      // Only a response can end the silence, so one query at a time goes on in the background.
      if (this.#retried.has(name)) return null;
      this.#retried.add(name);
      void this.#revision(probe, name).finally(() => this.#retried.delete(name));
      return null;
    });
  }

  appliedIndexes(): Promise<ByMember<number | null>> {
    return this.#probeAll(async (probe, name) =>
      this.expectsRemoval(name) ? null : ((await this.#status(probe, name))?.applied ?? null),
    );
  }

  /** The ids in each member's own member list; null for a member that does not return one. */
  memberLists(): Promise<ByMember<readonly bigint[] | null>> {
    return this.#probeAll((probe) => probe.memberIds());
  }

  async servesLinearizable(member: string, timeoutMs: number, onError?: (error: Error) => void): Promise<boolean> {
    return await this.probeOf(member).servesLinearizable(timeoutMs, onError);
  }

  servesUnauthenticated(): Promise<ByMember<boolean | null>> {
    return this.#probeAll((probe) => probe.servesUnauthenticated());
  }

  hashes(revision: number, only?: readonly string[]): Promise<ByMember<string | null>> {
    // The query for a hash begins with a Status request.
    const isAsked = (name: string): boolean => only?.includes(name) !== false && !this.leaving.has(name);
    return this.#probeAll(async (probe, name) => (isAsked(name) ? await probe.hash(revision) : null));
  }

  scrape(member: string, timeoutMs: number, signal?: AbortSignal): Promise<Scrape | null> {
    return this.probeOf(member).scrape(timeoutMs, signal);
  }

  httpGet(member: string, path: string, timeoutMs: number, signal?: AbortSignal): Promise<HttpResponse | null> {
    return this.probeOf(member).http.get(path, timeoutMs, signal);
  }

  closeProbes(): void {
    for (const probe of this.#probes.values()) probe.close();
  }

  async #status(probe: MemberProbe, name: string): Promise<MemberStatus | null> {
    const status = this.leaving.has(name) ? null : await probe.status();
    if (status === null) return null;
    this.nameOfId.set(status.memberId, name);
    this.#silent.delete(name);
    this.ended.delete(name);
    return status;
  }

  async #revision(probe: MemberProbe, name: string): Promise<number | null> {
    const revision = (await this.#status(probe, name))?.revision ?? (await probe.revisionWithoutStatus());
    if (revision === null) this.#silent.add(name);
    else this.#silent.delete(name);
    return revision;
  }

  async #probeAll<T>(query: (probe: MemberProbe, name: string) => Promise<T>): Promise<ByMember<T>> {
    const results = this.members.map(async ({ name }) => [name, await query(this.probeOf(name), name)] as const);
    return Object.fromEntries(await Promise.all(results));
  }

  /**
   * Whether a running spare is about to be removed. The polls that no plan has asked for must not crash it, so they
   * treat it as `leaving`. `revisions` and `hashes` still reach it, which is how bugs/etcd-21966 finds that bug.
   */
  protected expectsRemoval(_member: string): boolean {
    return false;
  }

  protected probeOf(member: string): MemberProbe {
    const probe = this.#probes.get(member);
    if (probe === undefined) throw new Error(`the cluster has no member ${member}`);
    return probe;
  }
}

/** A majority soon learns of each leader, so a paused member need not delay the news of an election. */
async function withoutStragglers(requests: readonly Promise<MemberStatus | null>[]): Promise<readonly MemberStatus[]> {
  const statuses: MemberStatus[] = [];
  let timer: NodeJS.Timeout | undefined;
  await new Promise((resolve, reject) => {
    const collected = requests.map(async (request) => {
      const status = await request;
      if (status !== null) statuses.push(status);
      if (statuses.length > requests.length / 2) timer ??= setTimeout(resolve, STRAGGLER_TIMEOUT_MS);
    });
    Promise.all(collected).then(resolve, reject);
  }).finally(() => clearTimeout(timer));
  return statuses;
}
