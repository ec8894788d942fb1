/**
 * Gathers the evidence for leases that expired early: which ones, under which fault and leader, and who revoked them.
 */

import { type EarlyExpiry, earlyExpiries } from "../../checks/lease.ts";
import { MemberClocks } from "../../checks/member-clocks.ts";
import type { RunEvent } from "../../model/events.ts";
import { type FaultSpan, faultSpans, spanOf, type TimedInjection, timedInjections } from "../../model/fault-spans.ts";
import type { CustomRecord, IdentityRecord, LeaseRecord } from "../../model/history.ts";
import { nearestFault } from "../../model/preceding-fault.ts";
import type { Implementation } from "../../model/store-traits.ts";
import { openRunHistory } from "../../stored/open-run.ts";
import { hasType } from "../../stored/reader.ts";
import { logOf, readEvents, readSamples, readVerdict } from "../../stored/run-files.ts";
import { shapeOf } from "../document/text-shape.ts";
import { type LogLine, type MemberLog, readMemberLog } from "./member-log.ts";

const LOST_MAX = 1000;
const EPISODES_MAX = 10;
const EXCERPT_LINES_MAX = 30;
/** Maximum number of log lines to show that differ only in numbers. */
const ALIKE_MAX = 3;
/**
 * Margins of a log excerpt. It starts before the first loss or the fault's heal, whichever is earlier (a paused member
 * logs nothing until then), and ends after the last loss.
 */
const BEFORE_NS = 3e8;
const AFTER_NS = 1e9;

/**
 * Go etcd's log lines about leadership and lease revocation. Individual revocations are logged from 3.6 on, at debug
 * level.
 */
const RELEVANT_LINE =
  /"Apply".*lease_revoke|failed to revoke|lease revoking|checking leadership|check current member's leadership|isn't a leader|became (?:leader|follower)|(?:elected|lost|changed) leader|stepped down/;

export interface LostLease {
  readonly lease: string;
  /**
   * The member that last acknowledged the lease. The next four fields describe that request and the expiry time that it
   * guaranteed.
   */
  readonly keptBy: string;
  readonly action: LeaseRecord["action"];
  readonly calledNs: number;
  readonly answeredNs: number;
  readonly untilNs: number;
  /** When the lease was first reported as not found. `toldBy` is the member that reported it. */
  readonly goneNs: number;
  readonly toldBy: string;
}

interface Excerpt {
  readonly member: string;
  readonly lines: readonly LogLine[];
  /** Number of lines omitted as repetitive or over the limit. */
  readonly hidden: number;
}

/** The lost leases that have the same `nearestFault`. `fault` is null for those before any fault. */
export interface LossEpisode {
  readonly fault: FaultSpan | null;
  readonly lost: number;
  readonly firstNs: number;
  readonly lastNs: number;
  /**
   * Number of these leases whose revocation each member proposed, according to the logs; empty if the logs do not show
   * it.
   */
  readonly proposed: Readonly<Record<string, number>>;
  /**
   * Log excerpts of the faulted members and of those that proposed the revocations (if unknown: those whose revocation
   * counter rose).
   */
  readonly excerpts: readonly Excerpt[];
}

interface Leadership {
  readonly atNs: number;
  readonly member: string;
  readonly term: number;
}

/** The details that a bug report about lost leases needs, from the run's files. Part of `faultline run --json`. */
export interface LeaseEvidence {
  readonly members: readonly string[];
  readonly granted: number;
  readonly lostTotal: number;
  /** The earliest losses, in order. */
  readonly lost: readonly LostLease[];
  readonly faults: readonly FaultSpan[];
  readonly leaders: readonly Leadership[];
  /**
   * Each member's counter of expired leases that it revoked, or -1 if it reported none. Null if the counters were not
   * collected.
   */
  readonly revoked: Readonly<Record<string, number>> | null;
  /** Each member's id in hex, as the logs show it. */
  readonly ids: Readonly<Record<string, string>>;
  readonly episodes: readonly LossEpisode[];
}

/** The part of a history that the evidence needs. */
interface LeaseHistory {
  readonly members: readonly string[];
  readonly leases: readonly LeaseRecord[];
  readonly identities: readonly IdentityRecord[];
  readonly custom?: readonly CustomRecord[];
  readonly implementation?: Implementation | undefined;
}

/**
 * Reads the evidence from a run folder; null unless the lease check found early expiries. Pass `history` if it is still
 * in memory, to avoid reading it again. Throws if a file is missing or invalid.
 */
export async function readLeaseEvidence(folder: string, history?: LeaseHistory): Promise<LeaseEvidence | null> {
  const { checks } = readVerdict(folder);
  if (!checks.some(({ check, verdict }) => check === "lease" && verdict === "invalid")) return null;
  const { members, leases, implementation, ...others } = history ?? (await readLeases(folder));
  const events = readEvents(folder);
  const expiries = earlyExpiries(leases, new MemberClocks({ ...others, events }), implementation);
  if (expiries.length === 0) return null;
  const startedMs = Date.parse(readSamples(folder).startedAt);
  const logs = new Map<string, MemberLog>();
  for (const member of members) logs.set(member, await readMemberLog(logOf(folder, member), startedMs, RELEVANT_LINE));
  return leaseEvidence(leases, expiries, events, logs);
}

async function readLeases(folder: string): Promise<LeaseHistory> {
  const { header, records } = await openRunHistory(folder, hasType("lease", "identity", "custom"));
  const leases: LeaseRecord[] = [];
  const identities: IdentityRecord[] = [];
  const custom: CustomRecord[] = [];
  for await (const record of records)
    if (record.type === "lease") leases.push(record);
    else if (record.type === "identity") identities.push(record);
    else if (record.type === "custom") custom.push(record);
  return { ...header, leases, identities, custom };
}

/** Builds the evidence. The keys of `logs` give the members and their order. */
function leaseEvidence(
  leases: readonly LeaseRecord[],
  expiries: readonly EarlyExpiry[],
  events: readonly RunEvent[],
  logs: ReadonlyMap<string, MemberLog>,
): LeaseEvidence {
  const faults = faultSpans(events);
  const counters = events.find((event) => event.kind === "leases-revoked");
  return {
    members: [...logs.keys()],
    granted: leases.filter(({ action, outcome }) => action === "grant" && outcome.kind === "ok").length,
    lostTotal: expiries.length,
    lost: expiries.slice(0, LOST_MAX).map(lostLease),
    faults,
    leaders: events.flatMap((event) =>
      event.kind === "leader" ? [{ atNs: event.atNs, member: event.member, term: event.term }] : [],
    ),
    revoked: counters?.counts ?? null,
    ids: Object.fromEntries([...logs].flatMap(([member, { id }]) => (id === null ? [] : [[member, id]]))),
    episodes: episodesOf(expiries, timedInjections(events), logs, counters?.counts ?? {}),
  };
}

/** When an episode's losses occurred, to follow "48 lost": "after pause-leader on n1". */
export function whenLost({ fault, firstNs, lastNs }: LossEpisode): string {
  if (fault === null) return "before any fault";
  const which = fault.members.length === 0 ? fault.name : `${fault.name} on ${fault.members.join(", ")}`;
  const healedNs = fault.toNs ?? Infinity;
  return `${firstNs >= healedNs ? "after" : lastNs >= healedNs ? "during and after" : "during"} ${which}`;
}

function lostLease({ lease, acknowledged, untilNs, gone }: EarlyExpiry): LostLease {
  return {
    lease,
    keptBy: acknowledged.member,
    action: acknowledged.action,
    calledNs: acknowledged.startNs,
    answeredNs: acknowledged.endNs,
    untilNs,
    goneNs: gone.endNs,
    toldBy: gone.member,
  };
}

function episodesOf(
  expiries: readonly EarlyExpiry[],
  faults: readonly TimedInjection[],
  logs: ReadonlyMap<string, MemberLog>,
  counted: Readonly<Record<string, number>>,
): readonly LossEpisode[] {
  const byFault = Map.groupBy(expiries, ({ gone, acknowledged }) =>
    nearestFault(faults, gone.endNs, acknowledged.member),
  );
  return [...byFault]
    .slice(0, EPISODES_MAX)
    .map(([fault, losses]) => episode(fault === undefined ? null : spanOf(fault), losses, logs, counted));
}

function episode(
  fault: FaultSpan | null,
  losses: readonly EarlyExpiry[],
  logs: ReadonlyMap<string, MemberLog>,
  counted: Readonly<Record<string, number>>,
): LossEpisode {
  const times = losses.map(({ gone }) => gone.endNs);
  const firstNs = Math.min(...times);
  const lastNs = Math.max(...times);
  const fromNs = Math.min(fault?.toNs ?? firstNs, firstNs) - BEFORE_NS;
  const proposed = proposersOf(new Set(losses.map(({ lease }) => lease)), logs);
  // A resumed leader's proposals can arrive after the next fault has hit another member, so always include the
  // proposers.
  const revoked = Object.keys(proposed).length > 0 ? proposed : counted;
  const shown = [...logs.keys()].filter((member) => fault?.members.includes(member) || (revoked[member] ?? 0) > 0);
  const excerpts = shown.map((member) => {
    const { id, lines } = logs.get(member) as MemberLog;
    const own = lines.filter(({ text, atNs }) => {
      const revocation = revocationOf(text);
      const others = revocation !== null && id !== null && revocation.proposer !== tagOf(id);
      return !others && atNs >= fromNs && atNs <= lastNs + AFTER_NS;
    });
    return excerpt(member, own);
  });
  return { fault, lost: losses.length, firstNs, lastNs, proposed, excerpts };
}

/** Counts the revocations of these leases by proposer. Every member logs what it applies, so all logs are searched. */
function proposersOf(leases: ReadonlySet<string>, logs: ReadonlyMap<string, MemberLog>): Record<string, number> {
  const names = new Map([...logs].flatMap(([member, { id }]) => (id === null ? [] : [[tagOf(id), member] as const])));
  const proposed: Record<string, number> = {};
  const counted = new Set<string>();
  for (const { text } of [...logs.values()].flatMap(({ lines }) => lines)) {
    const revocation = revocationOf(text);
    const member = revocation === null ? undefined : names.get(revocation.proposer);
    if (revocation === null || member === undefined) continue;
    const { lease } = revocation;
    if (!leases.has(lease) || counted.has(lease)) continue;
    counted.add(lease);
    proposed[member] = (proposed[member] ?? 0) + 1;
  }
  return proposed;
}

/** The low 16 bits of a member id, which etcd uses as the prefix of that member's request ids. */
function tagOf(id: string): bigint {
  return BigInt(`0x${id}`) & 0xffffn;
}

function revocationOf(text: string): { readonly proposer: bigint; readonly lease: string } | null {
  const match = /header:\s*\{\s*ID:\s*(\d+).*lease_revoke:\s*\{\s*ID:\s*(-?\d+)/.exec(text);
  if (match === null) return null;
  const lease = BigInt.asUintN(64, BigInt(match[2] as string))
    .toString(16)
    .padStart(16, "0");
  return { proposer: BigInt(match[1] as string) >> 48n, lease };
}

/** Limits a log excerpt, keeping only the first few of lines that differ only in numbers. */
function excerpt(member: string, lines: readonly LogLine[]): Excerpt {
  const alike = new Map<string, number>();
  const shown = lines.filter(({ text }) => {
    const shape = shapeOf(text);
    const seen = (alike.get(shape) ?? 0) + 1;
    alike.set(shape, seen);
    return seen <= ALIKE_MAX;
  });
  const kept = shown.slice(0, EXCERPT_LINES_MAX);
  return { member, lines: kept, hidden: lines.length - kept.length };
}
