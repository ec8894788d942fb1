/** Compares the metadata of a run's members, in an audit or after the load, and records the result. */

import { setTimeout as delay } from "node:timers/promises";
import { namedPrng } from "../../../base/named-prng.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { clientOf } from "../../cluster/client.ts";
import {
  type Cluster,
  clientsTalkToVoters,
  type LaunchedCluster,
  lacksAuthStatus,
  whyNoMembershipChange,
} from "../../cluster/cluster.ts";
import { whyMustHaveCallsOf } from "../../cluster/implementation.ts";
import { compareSection, mergeComparisons, REREAD_PAUSE_MS } from "../../cluster/metadata/compare.ts";
import { MEMBER_COUNT } from "../../cluster/metadata/entries.ts";
import { expectedLeases } from "../../cluster/metadata/leases.ts";
import type { MetadataLedger } from "../../cluster/metadata/ledger.ts";
import { readSection } from "../../cluster/metadata/read.ts";
import { votersOf } from "../../faults/members/learners.ts";
import type { Recorder } from "../../history/recorder.ts";
import type { ApiRow } from "../../model/api-rows.ts";
import {
  type Expected,
  isDivergence,
  METADATA_SECTIONS,
  type MetadataComparison,
  type MetadataSection,
} from "../../model/metadata.ts";
import { isExternal, type Plan } from "../../model/plan.ts";
import { firstMissing, traitsOf } from "../../model/store-traits.ts";
import { hasPluginClients, type Registry } from "../../registry.ts";
import type { Journal } from "../journal.ts";

export interface MetadataContext {
  readonly plan: Plan;
  readonly registry: Registry;
  readonly cluster: Cluster;
  readonly journal: Journal;
  readonly recorder: Pick<Recorder, "leases" | "reserved">;
  readonly signal: AbortSignal;
  /** Set if a user's program supplies the load. */
  readonly session?: unknown;
  /** Whether the load has ended, and all faults are undone. */
  readonly isFinal: boolean;
}

interface Comparing extends MetadataContext {
  readonly cluster: LaunchedCluster;
  readonly ledger: MetadataLedger;
}

/**
 * Compares the voters that `mustServe`, and resolves with whether they have diverged. It sends nothing to an external
 * cluster or without the check `converged`, and records nothing once `signal` has aborted.
 */
export async function compareMetadata(
  context: MetadataContext,
  mustServe: (member: string) => boolean,
): Promise<boolean> {
  const { plan, journal, signal, isFinal } = context;
  const cluster = context.cluster.launched;
  if (cluster?.ledger === undefined || isExternal(plan.target) || !plan.checks.includes("converged")) return false;
  const members = votersOf(cluster).filter(({ name }) => mustServe(name));
  if (members.length === 0) return false;
  const { ledger } = cluster;
  // etcd 3.4 lacks AuthStatus, which is not worth a note in a run without users.
  const sections = METADATA_SECTIONS.filter((section) => section !== "auth status" || ledger.has("users"));
  const comparison = await compareSections({ ...context, cluster, ledger }, members, sections);
  if (signal.aborted) return false;
  journal.record({ atNs: journal.nowNs(), kind: "metadata-compared", isFinal, sections, ...comparison });
  return comparison.mismatches.some(isDivergence);
}

/** The row of each section's calls, and the minor release of etcd 3 since which it has them. */
const SECTION_CALLS: Readonly<Record<MetadataSection, { readonly row: ApiRow; readonly since: number }>> = {
  membership: { row: "member.list", since: 0 },
  alarms: { row: "maintenance.alarm", since: 0 },
  leases: { row: "lease.list", since: 3 },
  users: { row: "auth.users", since: 0 },
  roles: { row: "auth.roles", since: 0 },
  "auth status": { row: "auth.status", since: 5 },
};

/** Why the target cannot list this section; null if it can. */
export function whyUnlisted(section: MetadataSection, { target }: Plan): string | null {
  if (traitsOf(target).profile === "kubernetes") return "the profile kubernetes cannot list them";
  const lacked = firstMissing(target, [SECTION_CALLS[section].row]);
  return lacked === null ? null : `the store lacks ${lacked}`;
}

/** Why the members must not be asked for this section; null if they may. */
export function whyIncomparable(section: MetadataSection, plan: Plan, cluster: LaunchedCluster): string | null {
  const unlisted = whyUnlisted(section, plan);
  if (unlisted !== null) return unlisted;
  if (!clientsTalkToVoters(cluster)) return "the target's endpoints are not the members of one Raft group";
  return section === "auth status" && lacksAuthStatus(cluster) ? "etcd 3.4 lacks AuthStatus" : null;
}

async function compareSections(
  context: Comparing,
  members: Cluster["members"],
  sections: readonly MetadataSection[],
): Promise<MetadataComparison> {
  const { plan, cluster, ledger, journal, signal } = context;
  const settings = { tls: cluster.tls, prng: namedPrng(plan.seed, "metadata"), user: cluster.logins?.operator };
  const clients = new Map(
    members.map(({ name, directClientEndpoint }) => [
      name,
      clientOf([directClientEndpoint], { ...settings, pinned: true }),
    ]),
  );
  const since = ledger.now;
  const startNs = journal.nowNs();
  const comparisons = sections.map(async (section): Promise<MetadataComparison> => {
    const reason = whyIncomparable(section, plan, cluster);
    if (reason !== null) return { mismatches: [], skipped: [{ section, reason }], unread: [] };
    return await compareSection({
      mustImplement: async () =>
        (await whyMustHaveCallsOf(SECTION_CALLS[section].since, plan.target, cluster)) !== null,
      section,
      members: [...clients.keys()],
      read: (member) => readSection(clients.get(member) as EtcdClient, section, { signal }),
      expected: () => expectedIn(section, context, startNs),
      hasChanged: (entry) => ledger.hasChanged(entry, since),
      pause: () => delay(signal.aborted ? 0 : REREAD_PAUSE_MS),
    });
  });
  try {
    return mergeComparisons(await Promise.all(comparisons));
  } finally {
    for (const client of clients.values()) client.close();
  }
}

function expectedIn(section: MetadataSection, context: Comparing, startNs: number): ReadonlyMap<string, Expected> {
  if (hasOtherOperators(context)) return new Map();
  if (section === "leases") return leasesOfLoad(context, startNs);
  const expected = context.ledger.expected(section);
  if (section === "membership" && isSizeKnown(context))
    expected.set(MEMBER_COUNT, { values: [String(context.cluster.members.length)] });
  return expected;
}

/** Whether a user's code may have changed the metadata through a client of its own. */
export function hasOtherOperators({
  plan,
  registry,
  session,
}: Pick<MetadataContext, "plan" | "registry" | "session">): boolean {
  return hasPluginClients(registry) || session !== undefined || plan.apps !== undefined;
}

function leasesOfLoad({ recorder, journal }: Comparing, startNs: number): ReadonlyMap<string, Expected> {
  const { leases, reserved } = recorder;
  const revocations = reserved.flatMap(({ record }) => (record?.type === "lease" ? record : []));
  // A write that is in flight may be the revocation of any lease, so none is certain to be alive.
  const endNs = reserved.some(({ record }) => record === null) ? Number.POSITIVE_INFINITY : journal.nowNs();
  // A restore brings revoked leases back, and loses newer ones.
  const lostNs = journal.events.find(({ kind }) => kind === "cluster-lost")?.atNs ?? 0;
  const records = [...leases, ...revocations].filter((record) => record.startNs >= lostNs);
  return expectedLeases(records, startNs, endNs);
}

/** A fault that is active, or that has failed, may be between two steps of a membership change. */
function isSizeKnown({ cluster, ledger, journal, isFinal }: Comparing): boolean {
  if (!isFinal || ledger.mayHaveResized || whyNoMembershipChange(cluster.builds) !== null) return false;
  return !journal.events.some(({ kind }) => ["fault-unproven", "fault-unhealed", "harness-broke"].includes(kind));
}
