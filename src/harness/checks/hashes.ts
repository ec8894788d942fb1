import { Operations } from "../history/operations.ts";
import { exemptMembers } from "../model/exempt.ts";
import { compactionOf, hashesDiverge } from "../model/hashes.ts";
import { lacksWrites } from "../plan/checks.ts";
import { count, Findings, NO_QUORUM } from "./findings.ts";
import { rowsWhere } from "./index/rows.ts";
import type { CheckKind } from "./kind.ts";

/**
 * Members that have applied the same log hold the same data. Reads see a difference only in the keys that they read, and this sees it in
 * all of them, with all revisions that are kept.
 */
export const HASHES: CheckKind = {
  name: "hashes",
  label: "The same data on every member",
  description:
    "All members' data have the same hash (HashKV) at one revision: after the faults, and whenever a fault compares them.",
  whenEmpty: "No write was acknowledged",
  whyNotApplicable: lacksWrites,
  needsEvents: true,
  async observe(members) {
    const revisions = Object.values(await members.revisions()).filter((revision) => revision !== null);
    if (revisions.length === 0) return { members: {}, text: "no member said a revision at which to compare hashes" };
    const revision = Math.min(...revisions);
    const said = await members.hashes(revision);
    const texts = Object.entries(said).map(([name, hash]) => `${name} ${hash ?? "does not say"}`);
    return { members: said, text: `hashes at revision ${revision}: ${texts.join("; ")}` };
  },
  check({ operations, events, header }) {
    const findings = new Findings();
    const all = Operations.of(operations);
    const writes = rowsWhere(all.length, (row) => !all.isGet(row) && all.isOk(row)).length;
    const readings = events.filter((event) => event.kind === "observed").filter(({ check }) => check === HASHES.name);
    const last = readings.at(-1);
    if (last === undefined) return findings.result(HASHES, writes, "unknown", "Nobody asked the members for hashes.");
    // Also those of a moment at which a fault has seen a difference: that members agree again in the end does not undo it.
    for (const { members, text, atNs } of readings)
      if (hashesDiverge(members)) findings.add(`members hold different data: ${text}`, [], atNs);
    if (findings.total > 0) return findings.result(HASHES, writes, "valid", "Members hold different data.");
    const exempt = exemptMembers(events, header.members);
    const members = header.members.filter((member) => !exempt.includes(member));
    if (members.length === 0) return findings.result(HASHES, writes, "valid", NO_QUORUM);
    const silent = members.filter((member) => (last.members[member] ?? null) === null);
    const compactions = new Set(
      Object.values(last.members).flatMap((hash) => (hash === null ? [] : compactionOf(hash))),
    );
    if (compactions.size > 1)
      return findings.result(
        HASHES,
        writes,
        "unknown",
        "Members were asked while a compaction was on its way to them.",
      );
    if (silent.length > 0)
      return findings.result(HASHES, writes, "unknown", `${silent.join(", ")} did not say a hash.`);
    const whole = `${count(members.length, "member")} after ${count(writes, "acknowledged write")}`;
    return findings.result(HASHES, writes, "valid", `One hash on ${whole}.`);
  },
};
