/** What the members did during a run, according to their logs and the run's events. */
import type { RunEvent } from "../model/events.ts";

type Activity =
  | "compacted"
  | "compaction-interrupted"
  | "compaction-resumed"
  | "defragment-started"
  | "defragment-ended"
  | "defragment-failed"
  | "hash-mismatch"
  | "snapshot-received"
  | "snapshot-applying"
  | "snapshot-applied"
  | "store-loaded"
  | "read-index-retried"
  | "member-removed"
  | "peer-url-refused"
  | "update-replayed"
  | "learner-promoted"
  | "token-rejected"
  | "elected";

/** The messages of etcd 3.4 and of later releases. A group captures the revision. */
const MESSAGES: Readonly<Record<Activity, RegExp>> = {
  compacted: /(?:store\.index: compact |"compact tree index".*"revision":)(\d+)/,
  "compaction-interrupted": /"Failed compaction".*interrupted due to stop signal/,
  "compaction-resumed": /resume scheduled compaction(?: at |.*"scheduled-compact-revision":)(\d+)/,
  "defragment-started": /starting (?:to )?defragment/,
  "defragment-ended": /finished defragment(?:"|ing the)/,
  "defragment-failed": /failed to defragment/,
  "hash-mismatch":
    /hashes must match(?:.*"follower-compact-revision":(-?\d+))?|(?:found|compaction) hash mismatch|mismatched hashes|, expected hash /,
  "snapshot-received": /received and saved database snapshot/,
  "snapshot-applying": /applying snapshot/,
  "snapshot-applied": /finished applying incoming snapshot|"applied snapshot"/,
  "store-loaded": /"kvstore restored".*"current-rev":(\d+)/,
  "read-index-retried": /waiting for ReadIndex response took too long/,
  "member-removed": /removed member/,
  "peer-url-refused": /Validation on configuration change failed.*peerURL exists/,
  "update-replayed": /ignored already updated member/,
  "learner-promoted": /promote member/,
  "token-rejected": /invalid auth token/,
  elected: /became leader at term/,
};

const ACTIVITIES = Object.keys(MESSAGES) as readonly Activity[];

/** The time of an entry of zap or capnslog. The Raft entries of 3.4 have only whole seconds, and are left out. */
const TIMESTAMP = /^\{.*?"ts":"([^"]+)"|^(\d{4}-\d\d-\d\d [\d:.]+) /;
/** capnslog writes the member's local time, and time zones differ by multiples of this. */
const ZONE_STEP_MS = 15 * 60_000;
/** How far apart the records of things that happened together can be, on a busy host. */
export const MOMENT_NS = 1e9;
/** etcd's request timeout, which limits how long a request waits. */
export const REQUEST_TIMEOUT_NS = 7e9;
/** How long after a pause its effects can show. A resumed leader's first proposals may wait for their 7 s timeout. */
const PAUSE_REACH_NS = 10e9;

export interface LogEntry {
  readonly activity: Activity;
  readonly member: string;
  readonly atNs: number;
  /** The revision of a compaction or a loaded store, or the compacted revision that a hash mismatch names. */
  readonly revision?: number;
}

export interface Timeline {
  readonly events: readonly RunEvent[];
  /** In order of time. */
  readonly log: readonly LogEntry[];
}

/** A time in which a member did not run. */
export interface Absence {
  readonly member: string;
  readonly startNs: number;
  readonly endNs: number;
}

/**
 * Returns a function that gives the time in the run of each line of one member's log, or null if the line has none.
 * `startedAtMs` is the wall-clock time of the run's time 0.
 */
export function logTimes(startedAtMs: number): (line: string) => number | null {
  let zoneMs: number | undefined;
  return (line) => {
    const [, zoned, local] = TIMESTAMP.exec(line) ?? [];
    const sinceStartMs = Date.parse(zoned ?? local ?? "") - startedAtMs;
    if (Number.isNaN(sinceStartMs)) return null;
    zoneMs ??= local === undefined ? 0 : Math.round(sinceStartMs / ZONE_STEP_MS) * ZONE_STEP_MS;
    return (sinceStartMs - zoneMs) * 1e6;
  };
}

export function showsActivity(line: string, activity: Activity): boolean {
  return MESSAGES[activity].test(line);
}

/** Returns a parser for the lines of one member's log, in their order, which gives null for a line of no interest. */
export function logParser(member: string, startedAtMs: number): (line: string) => LogEntry | null {
  const timeOf = logTimes(startedAtMs);
  return (line) => {
    const atNs = timeOf(line);
    if (atNs === null) return null;
    const activity = ACTIVITIES.find((name) => showsActivity(line, name));
    if (activity === undefined) return null;
    const revision = MESSAGES[activity].exec(line)?.[1];
    return { activity, member, atNs, ...(revision !== undefined && { revision: Number(revision) }) };
  };
}

interface LogFilter {
  /** Default: any. */
  readonly member?: string | undefined;
  readonly fromNs?: number;
  readonly untilNs?: number;
}

export function logged({ log }: Timeline, activity: Activity, filter: LogFilter = {}): readonly LogEntry[] {
  const { member, fromNs = -Infinity, untilNs = Infinity } = filter;
  return log
    .filter((entry) => entry.activity === activity && entry.member === (member ?? entry.member))
    .filter(({ atNs }) => fromNs <= atNs && atNs <= untilNs);
}

/** The restarts up to `untilNs`. A planned exit has no event, so a process ends with the last fault that it met. */
export function restartsUntil({ events }: Timeline, untilNs: number): readonly Absence[] {
  const lastSeenNs = new Map<string, number>();
  const restarts: Absence[] = [];
  for (const event of events.filter(({ atNs }) => atNs <= untilNs)) {
    if (event.kind === "fault-injected")
      for (const member of event.members.filter((name) => lastSeenNs.has(name))) lastSeenNs.set(member, event.atNs);
    if (event.kind !== "member-started" && event.kind !== "member-exited") continue;
    const { member, atNs } = event;
    const startNs = lastSeenNs.get(member);
    if (event.kind === "member-started" && startNs !== undefined) restarts.push({ member, startNs, endNs: atNs });
    lastSeenNs.set(member, atNs);
  }
  return restarts;
}

/** Whether a fault cut the power of `member` at some time from `fromNs` to `untilNs`. */
export function lostPower({ events }: Timeline, member: string, fromNs: number, untilNs: number): boolean {
  /** By fault: the members that lose power once it has reached its site. */
  const armed = new Map<string, readonly string[]>();
  for (const event of events) {
    let cut: readonly string[] = [];
    if (event.kind === "lock-sites") cut = armed.get(event.fault) ?? [];
    if (event.kind === "fault-injected") {
      armed.set(event.fault, event.powerLoss === "at-site" ? event.members : []);
      if (event.powerLoss === "at-once") cut = event.members;
    }
    if (cut.includes(member) && fromNs <= event.atNs && event.atNs <= untilNs) return true;
  }
  return false;
}

/** When the process began that ran on `member` just before `atNs`. */
export function processStartNs({ events }: Timeline, member: string | undefined, atNs: number): number {
  const starts = events.filter((event) => event.kind === "member-started" && event.member === member);
  return starts.findLast((start) => start.atNs < atNs)?.atNs ?? 0;
}

/** Each time that a member was seen to lead, in order. Polling misses short terms, which the logs have. */
export function leadersOf(timeline: Timeline): readonly Pick<LogEntry, "member" | "atNs">[] {
  const polled = timeline.events.filter((event) => event.kind === "leader");
  return [...polled, ...logged(timeline, "elected")].sort((a, b) => a.atNs - b.atNs);
}

/** The latest pause of a leader that ended shortly before `atNs`. */
export function leaderPauseBefore(timeline: Timeline, atNs: number): Absence | undefined {
  const { events } = timeline;
  const leaders = leadersOf(timeline);
  const pauses = events.flatMap((event, index) => {
    if (event.kind !== "fault-injected" || event.pauses !== true || event.atNs > atNs) return [];
    const healed = events.slice(index).find((later) => later.kind === "fault-healed" && later.fault === event.fault);
    return event.members.map((member) => ({ member, startNs: event.atNs, endNs: healed?.atNs ?? atNs }));
  });
  const wasLeader = ({ member, startNs, endNs }: Absence): boolean =>
    leaders.some(
      (leader, i) =>
        leader.member === member && leader.atNs <= endNs && (leaders[i + 1]?.atNs ?? Infinity) >= startNs - MOMENT_NS,
    );
  const recent = pauses.filter(({ endNs }) => endNs >= atNs - PAUSE_REACH_NS).filter(wasLeader);
  // A member resumes a moment before that is recorded.
  return recent.findLast(({ endNs }) => endNs <= atNs) ?? recent.find(({ endNs }) => endNs <= atNs + MOMENT_NS);
}

/** Whether a defragmentation of `member` was under way at some time from `fromNs` to `untilNs`. */
export function wasDefragmenting(timeline: Timeline, member: string, fromNs: number, untilNs: number): boolean {
  const process = { member, fromNs: processStartNs(timeline, member, untilNs) };
  const started = logged(timeline, "defragment-started", { ...process, untilNs });
  const ended = logged(timeline, "defragment-ended", { ...process, untilNs: fromNs });
  const failed = logged(timeline, "defragment-failed", { ...process, untilNs: fromNs });
  return started.length > ended.length + failed.length;
}
