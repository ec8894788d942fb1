/**
 * The catalogue of Go etcd's bugs. A bug fails a run like any other violation: the catalogue only lets hunts,
 * conformance rows and a suite's `known` list name it.
 */

import { HEALTH_ENDPOINT, LEASE_EXPIRY, LOCK_HANDOVER, PROGRESS_REQUESTS, unavailable } from "../model/failure.ts";
import { ANOMALY_CLASSES, type AnomalyClass, METADATA_CLASSES, WRONG_STATE_CLASSES } from "./anomaly-classes.ts";
import type { FailurePattern } from "./match.ts";

/** What a target declares so that hunts draw it rarely or never: the `trigger` of a bug, or a limit of its design. */
export type KnownIssue =
  | "progress-overtakes-events"
  | "watch-start-revision"
  | "snapshot-repeats-events"
  | "lock-without-lease"
  | "compacted-read-in-txn"
  | "compaction-loses-rewrite"
  | "inverted-permission"
  | "follower-cannot-promote"
  | "update-promotes-learner"
  | "refused-update-replayed"
  | "removed-member-panics"
  | "deposed-leader-revokes"
  | "lease-wall-clock"
  | "health-needs-login"
  | "permission-holes"
  | "negative-numbers"
  | "full-store-refuses-txns"
  /** The database has no checksums, so corrupted data is served. */
  | "no-checksums";

/** How a bug shows. */
interface ListedSymptom extends FailurePattern {
  /** Null for a violation without a class, which the checker has traced to the finding of another check. */
  readonly class?: AnomalyClass | null;
}

interface Bug {
  /** The number in etcd-io/etcd, the id of a security advisory, or a name if we found no report. */
  readonly id: string;
  readonly summary: string;
  /** The first affected release of each minor version that got the bug, in order. Absent if that is not known. */
  readonly since?: readonly string[];
  /**
   * The first fixed release or prerelease of each minor version that got the fix, in order. Later minor versions have
   * it from their first prerelease.
   */
  readonly fixedIn: readonly string[];
  /** Empty if its plan only misses a threshold and, like `plans`, if only a conformance row can provoke the bug. */
  readonly symptoms: readonly ListedSymptom[];
  /** What can follow from one of `symptoms` in the same run, but is no sign of the bug on its own. */
  readonly consequences?: readonly ListedSymptom[];
  /** The plans in workloads/bugs that reproduce it. */
  readonly plans: readonly string[];
  /** What hunts leave out on a checkout, and may draw less often on a release. They waive only bugs that have one. */
  readonly trigger?: KnownIssue;
}

const READ_CHECKS = ["linearizable", "serializable", "lists", "converged"];

function classesOf(check: string, ...classes: readonly (AnomalyClass | null)[]): readonly ListedSymptom[] {
  return classes.map((name) => ({ check, class: name }));
}

/** A member with wrong contents or a wrong revision shows in whichever response touches them first. */
const WRONG_STATE: readonly ListedSymptom[] = [
  ...["linearizable", "serializable", "lists", "hashes"].map((check) => ({ check })),
  ...classesOf("converged", null, ...ANOMALY_CLASSES.filter((name) => !METADATA_CLASSES.includes(name))),
  ...classesOf("watch", ...WRONG_STATE_CLASSES, "wrong prev_kv", "wrong cancellation"),
  ...classesOf("watch", "missed event", "stalled watch"),
];

/** Watches, locks and recipes rely on revisions meaning the same on every member. */
const AFTER_WRONG_STATE: readonly ListedSymptom[] = [{ check: "watch" }, { check: "lock" }, { check: "recipes" }];

/** A log entry that a member skips, or applies twice, can be about anything that members replicate. */
const AFTER_MISAPPLIED_ENTRIES: readonly ListedSymptom[] = [
  ...AFTER_WRONG_STATE,
  ...classesOf("converged", ...METADATA_CLASSES),
];

/** The releases that added `--listen-client-http-urls`. */
export const HTTP_LISTENER_SINCE: readonly string[] = ["3.4.25", "3.5.8", "3.6.0-rc.0"];

export const BUGS: readonly Bug[] = [
  {
    id: "11456",
    summary: "A lock is granted to a waiter whose lease has expired.",
    fixedIn: ["3.5.0-alpha.0"],
    symptoms: [{ check: "lock", rule: "FirstWaiter", class: "holder without a lease" }],
    consequences: classesOf("lock", "two lock holders"),
    plans: ["etcd-11456"],
    trigger: "lock-without-lease",
  },
  {
    id: "12292",
    summary: "A lease does not expire after the wall clock was set back.",
    fixedIn: ["3.5.0-alpha.0"],
    symptoms: [unavailable(LEASE_EXPIRY)],
    plans: ["etcd-12292"],
    trigger: "lease-wall-clock",
  },
  {
    id: "13144",
    summary: "With authentication, /health fails on every member.",
    since: ["3.5.0-alpha.0"],
    fixedIn: ["3.5.1"],
    symptoms: [unavailable(HEALTH_ENDPOINT)],
    plans: ["etcd-13144"],
    trigger: "health-needs-login",
  },
  {
    id: "13172",
    summary: "With authentication, a new member that starts from a snapshot rejects every token.",
    fixedIn: ["3.4.19", "3.5.5", "3.6.0-rc.0"],
    symptoms: [{ kind: "liveness" }],
    plans: ["etcd-13172"],
  },
  {
    id: "13435",
    summary: "A full store refuses transactions that have no put, such as Kubernetes' deletes.",
    fixedIn: ["3.4.20", "3.5.7", "3.6.0-alpha.0"],
    symptoms: ["remove", "read-only-txn"].map(unavailable),
    consequences: [unavailable("resign")],
    plans: ["etcd-13435"],
    trigger: "full-store-refuses-txns",
  },
  {
    id: "13676",
    summary: "A member that starts does not load the leases with negative ids, and then diverges.",
    fixedIn: ["3.4.20", "3.5.3", "3.6.0-rc.0"],
    symptoms: [{ check: "lease" }, ...classesOf("converged", "diverged lease list"), ...WRONG_STATE],
    consequences: AFTER_WRONG_STATE,
    plans: ["etcd-13676"],
  },
  {
    id: "13766",
    summary: "After a crash under load, a member skips an acknowledged write or applies it twice.",
    since: ["3.5.0-alpha.0"],
    fixedIn: ["3.5.3", "3.6.0-rc.0"],
    symptoms: WRONG_STATE,
    consequences: AFTER_MISAPPLIED_ENTRIES,
    plans: ["etcd-13766"],
  },
  {
    id: "14322",
    summary: "A watch with an invalid token is refused as forbidden, so its client does not log in again.",
    fixedIn: ["3.4.22", "3.5.6", "3.6.0-rc.0"],
    symptoms: [
      "watch-from-now",
      "watch-from-revision",
      "watch-event",
      "watch-cancel",
      "watch-stream",
      PROGRESS_REQUESTS,
    ].map(unavailable),
    plans: ["etcd-14322"],
  },
  {
    id: "14370",
    summary: "A single member acknowledges writes before they are in its WAL, and loses them on power loss.",
    fixedIn: ["3.4.21", "3.5.5", "3.6.0-rc.0"],
    symptoms: WRONG_STATE,
    consequences: AFTER_MISAPPLIED_ENTRIES,
    plans: ["etcd-14370"],
  },
  {
    id: "14571",
    summary: "A member that starts from a snapshot rejects authorized users, and does not apply their writes.",
    since: ["3.4.20", "3.5.5"],
    fixedIn: ["3.4.22", "3.5.6"],
    symptoms: [...classesOf("auth", null, "wrong denial"), ...WRONG_STATE],
    consequences: AFTER_MISAPPLIED_ENTRIES,
    plans: ["etcd-14571"],
  },
  {
    id: "14685",
    summary: "After a crash during defragmentation, a member skips an acknowledged write or applies it twice.",
    since: ["3.5.0-alpha.0"],
    fixedIn: ["3.5.6", "3.6.0-rc.0"],
    symptoms: WRONG_STATE,
    consequences: AFTER_MISAPPLIED_ENTRIES,
    plans: ["etcd-14685"],
  },
  {
    id: "15220",
    summary: "A requested progress notification overtakes events that it covers.",
    fixedIn: ["3.4.31", "3.5.13", "3.6.0-rc.0"],
    symptoms: [
      { check: "watch", rule: "Bookmarkable" },
      { check: "watch", class: "missed event", shape: "progress notification" },
    ],
    consequences: classesOf("watch", "premature progress notification"),
    plans: ["etcd-15220"],
    trigger: "progress-overtakes-events",
  },
  {
    id: "15247",
    summary: "A paused leader resumes, considers live leases expired, and revokes them.",
    fixedIn: [],
    symptoms: ["lease", "watch", ...READ_CHECKS].flatMap((check) => classesOf(check, "premature expiry")),
    consequences: [
      ...["watch", ...READ_CHECKS].flatMap((check) => classesOf(check, null)),
      ...classesOf("lock", "two lock holders", "two leaders"),
      ...classesOf("recipes", "two holders", "lost registration"),
    ],
    plans: ["etcd-15247"],
    trigger: "deposed-leader-revokes",
  },
  {
    id: "15271",
    summary: "After catching up from a snapshot, a member sends watch events again.",
    fixedIn: ["3.4.25", "3.5.8", "3.6.0-rc.0"],
    symptoms: [
      { check: "watch", rule: "Ordered" },
      { check: "watch", rule: "Unique" },
      // The member cancels the watch instead if the events that it would repeat have been compacted.
      { check: "watch", rule: "Resumable", class: "wrong cancellation" },
    ],
    plans: ["etcd-15271"],
    trigger: "snapshot-repeats-events",
  },
  {
    id: "15619",
    summary: "A role can be granted a permission on an inverted range.",
    fixedIn: ["3.4.25", "3.5.8", "3.6.0-rc.0"],
    symptoms: [{ check: "admin", rule: "Refused", shape: "RoleGrantPermission of an inverted range" }],
    plans: ["etcd-15619"],
    trigger: "inverted-permission",
  },
  {
    id: "17529",
    summary: "A slow watcher silently skips compacted events.",
    fixedIn: ["3.4.31", "3.5.13", "3.6.0-rc.0"],
    symptoms: [{ check: "watch", rule: "Reliable", class: "missed event" }],
    plans: ["etcd-17529"],
  },
  {
    id: "17780",
    summary: "The revision decreases after a crash during compaction.",
    fixedIn: ["3.4.32", "3.5.14", "3.6.0-rc.0"],
    symptoms: WRONG_STATE,
    consequences: AFTER_WRONG_STATE,
    plans: ["etcd-17780"],
  },
  {
    id: "18055",
    summary: "A member panics if it receives a second snapshot before it has opened the first.",
    fixedIn: [],
    symptoms: [{ crash: "failed to open snapshot backend" }, { crash: "failed to find database snapshot file" }],
    plans: ["etcd-18055"],
  },
  {
    id: "18089",
    summary: "A watch that starts at the compaction revision misses that revision's delete event.",
    fixedIn: ["3.4.34", "3.5.16", "3.6.0-rc.0"],
    symptoms: [
      { check: "watch", rule: "Resumable", class: "missed event" },
      { check: "watch", rule: "Reliable", class: "missed event" },
    ],
    plans: ["etcd-18089"],
    trigger: "watch-start-revision",
  },
  {
    id: "18667",
    summary: "A transaction that puts a key and reads a compacted revision is applied on some members only.",
    fixedIn: ["3.7.0-rc.0"],
    symptoms: WRONG_STATE,
    consequences: AFTER_WRONG_STATE,
    plans: ["etcd-18667"],
    trigger: "compacted-read-in-txn",
  },
  {
    id: "18810",
    summary: "A member panics after a defragmentation has failed, as it does on a full disk.",
    fixedIn: ["3.4.35", "3.5.17", "3.6.0-rc.0"],
    symptoms: [{ crash: "nil pointer dereference in bbolt.(*Tx)." }],
    plans: ["etcd-18810"],
  },
  {
    id: "19179",
    summary:
      "A member killed during compaction drops the tombstone at the compaction revision, so watches miss that delete.",
    fixedIn: ["3.4.36", "3.5.18", "3.6.0-rc.0"],
    symptoms: [
      { check: "watch", rule: "Resumable", class: "missed event" },
      { check: "watch", rule: "Reliable", class: "missed event" },
    ],
    plans: ["etcd-19179"],
    trigger: "watch-start-revision",
  },
  {
    id: "19557",
    summary: "After an upgrade from 3.5 to 3.6, members list outdated roles and client URLs, or do not start.",
    since: ["3.5.0-alpha.0"],
    fixedIn: ["3.5.20"],
    symptoms: [
      { crash: "too many learner members in cluster" },
      ...classesOf("converged", "wrong member list", "diverged member list"),
    ],
    plans: ["etcd-19557"],
  },
  {
    id: "19710",
    summary: "grpc-proxy answers no watch progress request.",
    fixedIn: [],
    symptoms: [unavailable(PROGRESS_REQUESTS)],
    plans: ["etcd-19710"],
  },
  {
    id: "20051",
    summary: "A member panics at its start when it replays a MemberUpdate of a member that was removed later.",
    since: ["3.6.0-rc.0"],
    fixedIn: ["3.6.1", "3.7.0-beta.0"],
    symptoms: [{ crash: "nil pointer dereference in membership.(*RaftCluster).UpdateRaftAttributes" }],
    plans: ["etcd-20051"],
  },
  {
    id: "20221",
    summary: "After catching up from a snapshot, a member sends old events to watches that start at a future revision.",
    fixedIn: ["3.4.38", "3.5.22", "3.6.2", "3.7.0-beta.0"],
    symptoms: [{ check: "watch", rule: "Resumable", class: "early event" }],
    plans: ["etcd-20221"],
    trigger: "watch-start-revision",
  },
  {
    id: "20271",
    summary: "A member that is defragmented while it applies a snapshot later lacks those writes, or does not start.",
    fixedIn: ["3.4.38", "3.5.23", "3.6.5", "3.7.0-beta.0"],
    symptoms: [{ crash: "failed to find database snapshot file" }, ...WRONG_STATE],
    consequences: AFTER_MISAPPLIED_ENTRIES,
    plans: ["etcd-20271"],
  },
  {
    id: "20387",
    summary: "A member panics at its start when it replays the promotion of a member that was removed later.",
    since: ["3.6.0-rc.0"],
    fixedIn: ["3.6.4", "3.7.0-beta.0"],
    symptoms: [{ crash: "nil pointer dereference in membership.(*RaftCluster).PromoteMember" }],
    plans: ["etcd-20387"],
  },
  {
    id: "20418",
    summary: "A deposed leader that learns of its successor late serves stale linearizable reads.",
    fixedIn: ["3.4.42", "3.5.28", "3.6.9", "3.7.0-beta.0"],
    symptoms: ["linearizable", "lists"].flatMap((check) => classesOf(check, "stale read")),
    plans: ["etcd-20418"],
  },
  {
    id: "20426",
    summary:
      "A leader that has committed nothing since its restart sends a snapshot that fails one of etcd's own assertions.",
    fixedIn: [],
    symptoms: [{ crash: "isn't equal to snapshot index" }],
    plans: ["etcd-20426"],
  },
  {
    id: "20693",
    summary: "A watch from revision -1 makes the other watches that are catching up skip their events.",
    fixedIn: ["3.4.38", "3.5.24", "3.6.6", "3.7.0-beta.0"],
    symptoms: [...classesOf("watch", "missed event", "stalled watch"), unavailable("watch-event")],
    plans: ["etcd-20693"],
    trigger: "negative-numbers",
  },
  {
    id: "20716",
    summary: "After many waiting Campaign or Lock calls were cancelled at once, a member serves no waiter any more.",
    fixedIn: [],
    symptoms: [unavailable(LOCK_HANDOVER)],
    plans: ["etcd-20716"],
  },
  {
    id: "20793",
    summary: "After members were replaced from 3.5.19 or earlier, a new member with 3.6 lists voters as learners.",
    since: ["3.5.0-alpha.0"],
    fixedIn: ["3.5.24"],
    symptoms: classesOf("converged", "wrong member list", "diverged member list"),
    consequences: [{ cause: "membership-timeout" }],
    plans: ["etcd-20793"],
  },
  {
    id: "20874",
    summary: "With authentication, MemberPromote times out through every follower.",
    fixedIn: ["3.5.28", "3.6.6", "3.7.0-beta.0"],
    symptoms: [unavailable("MemberPromote")],
    plans: ["etcd-20874"],
    trigger: "follower-cannot-promote",
  },
  {
    id: "21736",
    summary: "After a MemberUpdate, a learner is listed as a voter, although it has no vote.",
    fixedIn: ["3.5.31", "3.6.12", "3.7.0-rc.0"],
    symptoms: [
      { check: "admin", rule: "Unchanged", shape: "MemberUpdate of a learner" },
      { check: "converged", class: "wrong member list", shape: "MemberUpdate" },
    ],
    consequences: [...classesOf("converged", "wrong member list"), { cause: "membership-timeout" }],
    plans: ["etcd-21736"],
    trigger: "update-promotes-learner",
  },
  {
    id: "21873",
    summary: "The periodic corruption check reads the database handle while a snapshot replaces it.",
    since: ["3.6.0-rc.0"],
    fixedIn: [],
    // With ETCD_VERIFY, the check goes on to use the new database, and races with its constructor.
    symptoms: [{ crash: "applySnapshot and etcdserver." }, { crash: "backend.new" }],
    plans: ["etcd-21873"],
  },
  {
    id: "21966",
    summary: "A member that is removed while running panics on a Status request.",
    fixedIn: [],
    symptoms: [{ crash: "failed to find local ID" }],
    plans: ["etcd-21966"],
    trigger: "removed-member-panics",
  },
  {
    id: "22264",
    summary: "A watcher that is far behind stalls the writes until it has caught up.",
    fixedIn: [],
    symptoms: [],
    plans: ["etcd-22264"],
  },
  {
    id: "22376",
    summary: "A key that one transaction deletes and re-creates is lost when exactly that revision is compacted.",
    fixedIn: [],
    symptoms: [{ crash: "range failed to find revision pair" }, { crash: "range cannot find rev" }, ...WRONG_STATE],
    consequences: AFTER_WRONG_STATE,
    plans: ["etcd-22376", "etcd-22376-members"],
    trigger: "compaction-loses-rewrite",
  },
  {
    id: "15815",
    summary: "A time-to-live request lists a lease's keys to a user who may not read them.",
    fixedIn: ["3.4.26", "3.5.9", "3.6.0-rc.0"],
    symptoms: classesOf("auth", "leaked lease keys"),
    plans: ["etcd-permissions"],
    trigger: "permission-holes",
  },
  {
    id: "CVE-2026-33343",
    summary: "The operations of a nested transaction are not authorized.",
    fixedIn: ["3.4.42", "3.5.28", "3.6.9", "3.7.0-beta.0"],
    symptoms: classesOf("auth", "forbidden nested operation"),
    plans: ["etcd-permissions"],
    trigger: "permission-holes",
  },
  {
    id: "CVE-2026-33413",
    summary:
      "Compactions, alarms, most lease requests, MemberList, Status, MoveLeader and Downgrade are not authorized.",
    fixedIn: ["3.4.42", "3.5.28", "3.6.9", "3.7.0-beta.0"],
    symptoms: classesOf("auth", "unguarded call"),
    plans: ["etcd-permissions"],
    trigger: "permission-holes",
  },
  {
    id: "CVE-2026-44283",
    summary: "The prev_kv and the lease of a put in a transaction are not authorized.",
    fixedIn: ["3.4.44", "3.5.30", "3.6.11", "3.7.0-beta.0"],
    symptoms: classesOf("auth", "forbidden put option"),
    plans: ["etcd-permissions"],
    trigger: "permission-holes",
  },
  {
    id: "GHSA-xg4h-6gfc-h4m8",
    summary: "A user who may read one key can watch all keys from that one on.",
    fixedIn: ["3.5.33", "3.6.14", "3.7.1"],
    symptoms: classesOf("auth", "forbidden open-ended watch"),
    plans: ["etcd-permissions"],
    trigger: "permission-holes",
  },
  {
    id: "15676",
    summary: "A member panics on a signed JSON Web Token that has no user name or no revision.",
    // The fix in 3.4.25 panics too: it warns through a zap logger, which 3.4 does not have by default.
    fixedIn: ["3.5.8", "3.6.0-rc.0"],
    symptoms: [],
    plans: [],
  },
  {
    id: "GHSA-3wh4-j44w-pg92",
    summary: "If HTTP has a listener of its own, the gRPC listener admits revoked certificates.",
    since: HTTP_LISTENER_SINCE,
    fixedIn: ["3.5.32", "3.6.13", "3.7.0"],
    symptoms: [],
    plans: [],
  },
  {
    id: "auth-snapshot",
    summary: "A member that applies a snapshot panics on an authenticated request.",
    fixedIn: [],
    symptoms: [{ crash: "nil pointer dereference in bbolt.(*Tx).Bucket" }],
    plans: ["etcd-auth-snapshot"],
  },
  {
    id: "empty-hash",
    summary: "A corruption check raises its alarm on a healthy cluster that has no key during a compaction.",
    fixedIn: [],
    symptoms: [{ kind: "liveness" }],
    plans: ["etcd-empty-hash"],
  },
  {
    id: "lost-snapshot",
    summary: "A member that loses power just after it has applied a snapshot lacks those writes for good.",
    since: ["3.5.0-beta.0"],
    fixedIn: [],
    symptoms: WRONG_STATE,
    consequences: AFTER_MISAPPLIED_ENTRIES,
    plans: ["etcd-lost-snapshot"],
  },
  {
    id: "prev-kv",
    summary: "A new watch's first event lacks the prev_kv that the watch requested.",
    fixedIn: [],
    symptoms: [{ check: "watch", rule: "PrevKV", class: "wrong prev_kv" }],
    plans: ["etcd-prev-kv"],
  },
  {
    id: "refused-url",
    summary: "A member that restarts applies a MemberUpdate that was refused.",
    since: ["3.7.0-beta.0"],
    fixedIn: [],
    symptoms: [
      ...classesOf("converged", "wrong member list", "diverged member list"),
      ...["lease-keepalive", "lease-time-to-live"].map(unavailable),
    ],
    plans: ["etcd-refused-url"],
    trigger: "refused-update-replayed",
  },
  {
    id: "late-commit",
    summary: "A member that is removed during a physical compaction panics.",
    fixedIn: [],
    // Before 1.4, bbolt has no accessor for a bucket's root page.
    symptoms: [
      { crash: "nil pointer dereference in common.(*InBucket).RootPage" },
      { crash: "nil pointer dereference in bbolt.(*Cursor).seek" },
    ],
    plans: ["etcd-late-commit"],
    trigger: "removed-member-panics",
  },
];

export function findBug(id: string): Bug | undefined {
  return BUGS.find((bug) => bug.id === id);
}

/** Whether a version such as "3.5.12" or "3.6.0-rc.1" has the bug. An unknown one counts as older than all others. */
export function affects({ since, fixedIn }: Bug, version = ""): boolean {
  return (since === undefined || hasChange(version, since)) && !hasChange(version, fixedIn);
}

/** The first release after `version` with the bug's fix; null if there is none. It is never a prerelease. */
export function firstFixAfter({ fixedIn }: Bug, version = ""): string | null {
  return fixedIn.find((fix) => compareVersions(fix, version) > 0)?.replace(/-.*/, "") ?? null;
}

/** What hunts draw rarely or never on a release of Go etcd. */
export function knownIssuesOf(version: string | undefined): readonly KnownIssue[] {
  const triggers = BUGS.filter((bug) => affects(bug, version)).flatMap(({ trigger }) => trigger ?? []);
  return [...new Set(triggers), "no-checksums"];
}

/** The watch guarantees that the bug with this id violates. Undefined if the catalogue lists none. */
export function watchRulesOf(id: string): readonly string[] | undefined {
  const rules = (findBug(id)?.symptoms ?? []).flatMap((symptom) =>
    symptom.check === "watch" ? (symptom.rule ?? []) : [],
  );
  return rules.length === 0 ? undefined : rules;
}

/** Whether `version` has a change that first appeared in these releases, one for each minor version. */
export function hasChange(version: string, firstReleases: readonly string[]): boolean {
  const minorOf = (release: string): string | undefined => release.split(".")[1];
  const first = firstReleases.find((release) => minorOf(release) === minorOf(version)) ?? firstReleases.at(-1);
  return first !== undefined && compareVersions(version, first) >= 0;
}

/** `localeCompare` would build a collator for each comparison, and a hunt makes thousands for each plan. */
let collator: Intl.Collator | undefined;

/** Alphas, betas and release candidates come before their release, in that order. */
export function compareVersions(a: string, b: string): number {
  const sortable = (version: string): string => (/^[\d.]+$/.test(version) ? `${version}-release` : version);
  collator ??= new Intl.Collator("en", { numeric: true });
  return collator.compare(sortable(a), sortable(b));
}
