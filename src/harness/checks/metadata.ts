/** The part of the check `converged` that evaluates the comparisons of the members' metadata. */

import type { RunHistory } from "../history/run-history.ts";
import {
  type ComparedSection,
  isDivergence,
  kindOfEntry,
  type MetadataMismatch,
  mismatchText,
  PEER_URLS_PREFIX,
  type RecordedComparison,
  type RestartAfterChange,
} from "../model/metadata.ts";
import type { Finding } from "../model/verdict.ts";
import type { AnomalyClass } from "../policy/anomaly-classes.ts";
import { type Epoch, settlesIn } from "./epochs/epoch.ts";
import { MemberClocks } from "./member-clocks.ts";

type Classes = Readonly<Record<"diverged" | "wrong", AnomalyClass>>;

const AUTH_CLASSES: Classes = { diverged: "diverged auth store", wrong: "wrong auth store" };
const CLASSES: Readonly<Record<ComparedSection, Classes>> = {
  membership: { diverged: "diverged member list", wrong: "wrong member list" },
  alarms: { diverged: "diverged alarm list", wrong: "wrong alarm list" },
  leases: { diverged: "diverged lease list", wrong: "wrong lease list" },
  users: AUTH_CLASSES,
  roles: AUTH_CLASSES,
  "auth status": AUTH_CLASSES,
  compaction: { diverged: "lost compaction", wrong: "lost compaction" },
};

interface MetadataResult {
  readonly findings: readonly Finding[];
  /** The sections that the final comparison covered. */
  readonly compared: readonly ComparedSection[];
  /** Why the check cannot pass, or null. */
  readonly doubt: string | null;
  /** A sentence for each reason that sections were skipped. */
  readonly unchecked: readonly string[];
}

/** The runs of releases up to 0.3.0, and those on external clusters, have no comparison and need none. */
export function checkMetadata(run: RunHistory, epoch: Epoch): MetadataResult {
  const comparisons = run.events.filter((event) => event.kind === "metadata-compared");
  const afterRestarts = comparisons.filter(({ restart }) => restart !== undefined);
  const findings = comparisons
    .filter(({ atNs }) => settlesIn(epoch, atNs))
    .flatMap(({ mismatches, atNs, restart }) =>
      mismatches
        .filter((mismatch) => !mayHaveExpired(mismatch, run, atNs))
        .map((mismatch) => ({
          ...mismatchFinding(mismatch, atNs, restart),
          ...(afterRestarts.length > 0 && { variant: variantOf(mismatch, restart, afterRestarts) }),
        })),
    );
  // A fault may begin during an audit, so only the final comparison must be complete.
  const { sections = [], unread = [], skipped = [] } = comparisons.findLast(({ isFinal }) => isFinal) ?? {};
  const [missing] = unread;
  return {
    findings,
    compared: sections.filter((name) => !skipped.some(({ section }) => section === name)),
    doubt: missing === undefined ? null : `${missing.member} did not report its ${missing.section} (${missing.reason})`,
    unchecked: [...Map.groupBy(skipped, ({ reason }) => reason)].map(
      ([reason, own]) =>
        `The comparison of members skipped ${own.map(({ section }) => section).join(", ")}: ${reason}.`,
    ),
  };
}

/**
 * Names the entry, its wrong values and the change that caused them: "member is voter after MemberUpdate". If an audit
 * or the final comparison repeats a mismatch, it names the change after which that mismatch first appeared.
 */
function variantOf(
  { entry, values, expected }: MetadataMismatch,
  restart: RestartAfterChange | undefined,
  afterRestarts: readonly RecordedComparison[],
): string {
  const origin =
    restart ?? afterRestarts.find(({ mismatches }) => mismatches.some((one) => one.entry === entry))?.restart;
  // Only plain words are the same in every run, unlike URLs and numbers.
  const wrong = Object.values(values).filter((value) => /^[a-z ]+$/.test(value) && !expected?.values.includes(value));
  const state = wrong.length === 0 ? "" : ` is ${[...new Set(wrong)].sort().join(" or ")}`;
  return `${kindOfEntry(entry)}${state} after ${origin?.change ?? origin?.method ?? "the load"}`;
}

/** Whether a lease that no member lists may have expired by a clock whose rate a fault had changed. */
function mayHaveExpired(mismatch: MetadataMismatch, run: RunHistory, atNs: number): boolean {
  const grantedNs = mismatch.expected?.grantedNs;
  return grantedNs !== undefined && !isDivergence(mismatch) && new MemberClocks(run).driftNs(grantedNs, atNs) > 0;
}

function classOf(mismatch: MetadataMismatch): AnomalyClass {
  const { diverged, wrong } = CLASSES[mismatch.section];
  if (isDivergence(mismatch)) return diverged;
  return mismatch.expected?.grantedNs === undefined ? wrong : "premature expiry";
}

export function mismatchFinding(
  mismatch: MetadataMismatch,
  atNs: number,
  restart: RestartAfterChange | undefined,
): Finding {
  const name = classOf(mismatch);
  const cause =
    restart === undefined
      ? ""
      : ` (after ${restart.method}, a kill of ${restart.killed} and a clean restart of ${restart.stopped})`;
  const text = `${name}: ${mismatchText(mismatch)}${cause}`;
  const finding = { text, operations: [], atNs, class: name, ...(restart && { shape: restart.method }) };
  return mismatch.entry.startsWith(PEER_URLS_PREFIX) ? { ...finding, field: "peerURLs" } : finding;
}
