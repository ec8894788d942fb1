/** Formats the evidence of prematurely expired leases for the terminal. */

import type { FaultSpan } from "../../harness/model/fault-spans.ts";
import { formatCount, formatCounts, formatDuration, formatTimestamp } from "../../harness/model/format.ts";
import { type LeaseEvidence, type LossEpisode, whenLost } from "../../harness/report/run/lease-evidence.ts";
import { formatTable } from "../shared/table.ts";

const LOST_SHOWN = 8;
const LINES_SHOWN = 12;
const LINE_CHARACTERS = 240;

/** Lists the lost leases with the faults, leaders and log lines around them. The HTML report shows more of each. */
export function leaseLines(evidence: LeaseEvidence): string[] {
  const { lost, lostTotal, granted, faults, leaders, revoked, episodes } = evidence;
  const rows = lost
    .slice(0, LOST_SHOWN)
    .map((one) => [
      one.lease,
      `${one.keptBy} at ${formatTimestamp(one.calledNs)}`,
      formatTimestamp(one.untilNs),
      `${formatTimestamp(one.goneNs)} (${one.toldBy})`,
      formatDuration(one.untilNs - one.goneNs),
    ]);
  const hidden = lostTotal - rows.length;
  return [
    `leases   ${formatCount(lostTotal)} of ${formatCount(granted)} expired before their acknowledged TTL`,
    formatTable([["lease", "last acknowledged by", "valid until", "lost at", "early by"], ...rows]),
    ...(hidden > 0 ? [`         and ${formatCount(hidden)} more`] : []),
    `faults   ${faults.map(faultText).join("; ") || "none"}`,
    `leaders  ${leaders.map(({ member, term, atNs }) => `${member} from ${formatTimestamp(atNs)} (term ${term})`).join("; ")}`,
    ...(revoked === null ? [] : [`revoked  as expired, according to the members' metrics: ${formatCounts(revoked)}`]),
    ...episodes.flatMap(episodeLines),
  ];
}

function faultText({ name, members, fromNs, toNs }: FaultSpan): string {
  return `${name} (${members.join(", ")}) ${formatTimestamp(fromNs)} to ${toNs === null ? "the end" : formatTimestamp(toNs)}`;
}

function episodeLines(episode: LossEpisode): string[] {
  const { lost, firstNs, lastNs, proposed, excerpts } = episode;
  const proposers =
    Object.keys(proposed).length === 0 ? "" : `; revocations proposed by (from request IDs): ${formatCounts(proposed)}`;
  return [
    `lost     ${formatCount(lost)} ${whenLost(episode)}, from ${formatTimestamp(firstNs)} to ${formatTimestamp(lastNs)}${proposers}`,
    ...excerpts.flatMap(({ member, lines, hidden }) => {
      const left = hidden + Math.max(0, lines.length - LINES_SHOWN);
      return [
        `  ${member}'s log${lines.length === 0 ? " has no related lines" : ""}`,
        ...lines
          .slice(0, LINES_SHOWN)
          .map(({ atNs, text }) => `    ${formatTimestamp(atNs)}  ${text.slice(0, LINE_CHARACTERS)}`),
        ...(left > 0 ? [`    and ${formatCount(left)} more, mostly similar`] : []),
      ];
    }),
  ];
}
