/** Checks that all members hold the same data, by comparing their HashKV results. */

import { Operations } from "../history/operations.ts";
import { formatCount, plural } from "../model/format.ts";
import {
  compactionOf,
  HASH_AUDIT_ENTRY,
  type HashAudit,
  hashesDiverge,
  ignoresLastWrite,
  isBlank,
  readHashes,
} from "../model/hashes.ts";
import { finalMembers } from "../model/membership.ts";
import { firstMissing } from "../model/store-traits.ts";
import { lacksWrites } from "../plan/checks.ts";
import { exemptMembers } from "../policy/exempt.ts";
import { WHOLE_HISTORY } from "./epochs/epoch.ts";
import { Findings, NO_QUORUM } from "./findings.ts";
import type { CheckKind } from "./kind.ts";
import { rowsWhere } from "./rows.ts";

/** A run with this many comparisons during the load cannot pass unless one of them was complete. */
const AUDITS_MIN = 3;
const BLANK =
  "Every member reported the hash 0, which says nothing about its data. If the store computes none, add maintenance.hash-kv to its `lacks`.";
const CONSTANT =
  "The hash is the same before and after the last write, so it says nothing about the members' data. If the store computes none, add maintenance.hash-kv to its `lacks`.";
const ALONE = "There was no second member to compare the hash with.";

/** What the check has seen so far. `complete` counts among `audits`. */
type Counts = Readonly<Record<"writes" | "readings" | "audits" | "complete", number>>;

/**
 * Members that have applied the same log must hold the same data. Reads only detect divergence in the keys that they
 * touch; the hash covers all keys and all uncompacted revisions.
 */
export const HASHES: CheckKind = {
  name: "hashes",
  label: "Data hashes",
  description:
    "All members have the same HashKV at the same revision, after the faults and whenever a fault compares them.",
  whenEmpty: "No write was acknowledged",
  whyNotApplicable(plan) {
    const missing = firstMissing(plan.target, ["etcd-api", "maintenance.hash-kv"]);
    if (missing === null) return lacksWrites(plan);
    return `requires HashKV, which ${missing === "etcd-api" ? "the profile kubernetes" : "the store"} lacks`;
  },
  needsEvents: true,
  checksEpochs: true,
  async observe(cluster) {
    const { members, text, revision } = await readHashes(cluster);
    const isCompared = revision !== undefined && Object.keys(members).length > 1;
    const isConstant = isCompared && (await ignoresLastWrite(cluster, revision, members));
    return { members, text, ...(isConstant && { isConstant }) };
  },
  check({ operations, events, header, custom = [] }, { epoch = WHOLE_HISTORY }) {
    const earlier = (epoch.carried ?? { writes: 0, readings: 0, audits: 0, complete: 0 }) as Counts;
    const findings = new Findings();
    const all = Operations.of(operations);
    const writes = earlier.writes + rowsWhere(all.length, (row) => !all.isGet(row) && all.isOk(row)).length;
    const readings = events.filter((event) => event.kind === "observed").filter(({ check }) => check === HASHES.name);
    const entries = custom.filter(({ name }) => name === HASH_AUDIT_ENTRY);
    const audits = earlier.audits + entries.length;
    const complete = earlier.complete + entries.filter(({ data }) => (data as HashAudit | null)?.isComplete).length;
    epoch.carry({ writes, readings: readings.length, audits, complete } satisfies Counts);
    const last = readings.at(-1);
    if (last === undefined && complete > 0) {
      const summary = `Equal hashes in ${plural(complete, "comparison")} during the load, but the final one is missing.`;
      return findings.result(HASHES, writes, "missing-data", summary);
    }
    if (last === undefined)
      return findings.result(HASHES, writes, "missing-data", "The run did not collect the members' hashes.");
    // Includes hashes that were compared during the run: a divergence counts even if the members agree again later.
    for (const { members, text, atNs } of readings.slice(earlier.readings))
      if (hashesDiverge(members)) findings.add(`members hold different data: ${text}`, [], atNs);
    if (findings.total > 0) return findings.result(HASHES, writes, "valid", "Members hold different data.");
    const remaining = finalMembers(header.members, events);
    const exempt = exemptMembers(events, remaining);
    const members = remaining.filter((member) => !exempt.includes(member));
    if (members.length === 0) return findings.result(HASHES, writes, "valid", NO_QUORUM);
    const unresponsive = members.filter((member) => (last.members[member] ?? null) === null);
    const compactions = new Set(
      Object.values(last.members).flatMap((hash) => (hash === null ? [] : compactionOf(hash))),
    );
    if (compactions.size > 1)
      return findings.result(
        HASHES,
        writes,
        "missing-data",
        "The hashes are not comparable: a compaction had not reached all members yet.",
      );
    if (unresponsive.length > 0)
      return findings.result(HASHES, writes, "missing-data", `${unresponsive.join(", ")} did not report a hash.`);
    if (members.length > 1 && members.every((member) => isBlank(last.members[member] as string)))
      return findings.result(HASHES, writes, "missing-data", BLANK);
    if (last.isConstant) return findings.result(HASHES, writes, "missing-data", CONSTANT);
    const comparisons = `${plural(audits, "comparison")} during the load`;
    if (audits >= AUDITS_MIN && complete === 0)
      return findings.result(HASHES, writes, "missing-data", `None of ${comparisons} got comparable hashes.`);
    const share = complete === audits ? "" : `the complete ${formatCount(complete)} of `;
    const audited = audits === 0 ? "" : `, and in ${share}${comparisons}`;
    const scope = `${plural(members.length, "member")} after ${plural(writes, "acknowledged write")}`;
    const result = findings.result(HASHES, writes, "valid", `Equal hashes on ${scope}${audited}.`);
    const wasCompared = readings.some((reading) => Object.keys(reading.members).length > 1);
    return wasCompared ? result : { ...result, unchecked: [ALONE] };
  },
};
