/**
 * Compares the voters' metadata as an audit does, and probes what no list shows: a lease's TTL, a password, and
 * whether a revision is compacted.
 */

import { setTimeout as delay } from "node:timers/promises";
import { hex } from "../../../base/ids.ts";
import { clientOf } from "../../cluster/client.ts";
import { lacksAuthStatus, memberOf } from "../../cluster/cluster.ts";
import { compareSection, mergeComparisons, REREAD_PAUSE_MS } from "../../cluster/metadata/compare.ts";
import { leaseEntry, userEntry } from "../../cluster/metadata/entries.ts";
import { BARRIER_KEY, readSection } from "../../cluster/metadata/read.ts";
import { ETCD_MESSAGES, isCompacted } from "../../model/etcd-errors.ts";
import {
  ABSENT,
  COMPARED_SECTIONS,
  type ComparedSection,
  type Expected,
  type MetadataComparison,
  type RecordedComparison,
} from "../../model/metadata.ts";
import type { FaultContext } from "../fault.ts";
import { votersOf } from "../members/learners.ts";
import type { Operator } from "../members/operator.ts";

/** An entry that takes a request of its own to read. */
interface Probe {
  readonly entry: string;
  readonly expected: string;
  read(member: string): Promise<string>;
}

export class ExpectedState {
  readonly #context: FaultContext;
  readonly #operator: Operator;
  readonly #probes = new Map<ComparedSection, Probe>();
  /** The sections that are no longer compared, because each comparison would only repeat their mismatch. */
  readonly #mismatched = new Set<ComparedSection>();

  constructor(context: FaultContext, operator: Operator) {
    this.#context = context;
    this.#operator = operator;
  }

  /** `ttlSeconds` is null for a revoked lease. */
  expectLease(id: bigint, ttlSeconds: number | null): void {
    this.#probes.set("leases", {
      entry: `granted TTL of ${leaseEntry(hex(id))}`,
      expected: ttlSeconds === null ? ABSENT : `${ttlSeconds} s`,
      read: async (member) => {
        const { ttl, grantedTtl } = await this.#operator.at(member).lease.timeToLive({ id });
        return ttl < 0 ? ABSENT : `${grantedTtl} s`;
      },
    });
  }

  expectCompaction(compacted: number): void {
    const revision = compacted - 1;
    this.#probes.set("compaction", {
      entry: `revision ${revision}`,
      expected: "compacted",
      read: (member) =>
        this.#operator
          .at(member)
          .kv.range({ key: BARRIER_KEY, revision })
          .then(
            () => "readable",
            (error: Error) => (isCompacted(error.message) ? "compacted" : Promise.reject(error)),
          ),
    });
  }

  /** Has no effect without authentication, because no member then looks at a password. */
  expectLogin(username: string, password: string, isAccepted: boolean): void {
    const { cluster, prng } = this.#context;
    if (cluster.logins === undefined) return;
    this.#probes.set("users", {
      entry: `latest password of ${userEntry(username)}`,
      expected: isAccepted ? "accepted" : "rejected",
      read: async (member) => {
        const { directClientEndpoint = "" } = memberOf(cluster, member) ?? {};
        const user = { username, password };
        const client = clientOf([directClientEndpoint], { tls: cluster.tls, prng: prng.fork(), pinned: true, user });
        try {
          // Every user may read its own record.
          await client.auth.user(username);
          return "accepted";
        } catch (error) {
          if ((error as Error).message.endsWith(ETCD_MESSAGES.authFailed)) return "rejected";
          throw error;
        } finally {
          client.close();
        }
      },
    });
  }

  get #sections(): readonly ComparedSection[] {
    return COMPARED_SECTIONS.filter(
      (section) => section !== "auth status" || !lacksAuthStatus(this.#context.cluster),
    ).filter((section) => !this.#mismatched.has(section));
  }

  get mismatched(): readonly ComparedSection[] {
    return [...this.#mismatched];
  }

  async compare(): Promise<RecordedComparison> {
    const sections = this.#sections;
    const comparison = mergeComparisons(await Promise.all(sections.map((section) => this.#compareSection(section))));
    for (const { section } of comparison.mismatches) this.#mismatched.add(section);
    return { ...comparison, sections };
  }

  #compareSection(section: ComparedSection): Promise<MetadataComparison> {
    const { cluster } = this.#context;
    const { ledger } = cluster;
    const since = ledger?.now ?? 0;
    const probe = this.#probes.get(section);
    return compareSection({
      section,
      members: votersOf(cluster).map(({ name }) => name),
      read: async (member) => {
        const listed = section === "compaction" ? [] : await readSection(this.#operator.at(member), section, {});
        const entries = new Map<string, string>(listed);
        if (probe !== undefined) entries.set(probe.entry, await probe.read(member));
        return entries;
      },
      expected: () => {
        const expected = new Map<string, Expected>(section === "compaction" ? [] : ledger?.expected(section));
        if (probe !== undefined) expected.set(probe.entry, { values: [probe.expected] });
        return expected;
      },
      hasChanged: (entry) => ledger?.hasChanged(entry, since) === true,
      pause: () => delay(REREAD_PAUSE_MS),
    });
  }
}
