/**
 * Follows a series through targets that replace each other, as in a nightly job that builds into a new folder or names
 * a new commit. A new path or checkout continues the series of the one of its kind that has gone, if there is exactly
 * one of each. A target that has run before always continues its own series.
 */
import { type Acceptance, runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";

/** A path or a checkout, with its store and its suffixes. Bare `ts` and `etcd`, and releases, do not match. */
const OWN_BUILD = /^(etcd|ts)(?:=|@git:).*?((?:\+failpoints|\+instrumented)*)$/s;

type Listing = Pick<SuiteRun, "suite" | "startedAt" | "runs" | "shard">;

/** One plan of a suite on one target. */
interface Tracked extends Pick<SuiteEntry, "plan" | "target"> {
  readonly suite: string;
}

/** What happened to the targets of one kind in the suite run that first had a new one. */
export interface TargetChange {
  /** The targets that the plan no longer runs on. */
  readonly gone: readonly string[];
  /** Whether the new target continues the series of the only one of them. */
  readonly isContinued: boolean;
}

/** The suite runs in which a plan ran on one path or checkout. Times are those of `SuiteRun.startedAt`. */
interface Span {
  readonly target: string;
  readonly firstAt: string;
  lastAt: string;
  readonly change: TargetChange | null;
  /** The span that this one continues, and when that had last run before it. */
  readonly replaced: { readonly span: Span; readonly lastAt: string } | null;
  /** The target at the end of the chain that replaced this one for good, or else this one. */
  latest: string;
}

export class Successions {
  readonly #spans = new Map<string, Span>();

  /** `suiteRuns` must be oldest first. */
  constructor(suiteRuns: readonly Listing[]) {
    const previous = new Map<string, readonly Span[]>();
    for (const suiteRun of suiteRuns) {
      const { startedAt, shard } = suiteRun;
      // A shard may lack targets that have not gone, so only its merge counts, unless it is the run to evaluate.
      if ((shard?.of ?? 1) > 1 && suiteRun !== suiteRuns.at(-1)) continue;
      for (const [group, members] of groupsOf(suiteRun)) {
        const added = members.filter((member) => !this.#spans.has(keyOf(member)));
        const gone = (previous.get(group) ?? []).filter(
          (span) => !members.some(({ target }) => target === span.target),
        );
        for (const member of added)
          this.#spans.set(keyOf(member), newSpan(member.target, startedAt, gone, added.length));
        const spans = members.map((member) => this.#spans.get(keyOf(member)) as Span);
        for (const span of spans) span.lastAt = startedAt;
        previous.set(group, spans);
      }
    }
    for (const { replaced, latest } of [...this.#spans.values()].reverse())
      if (replaced !== null && replaced.span.lastAt === replaced.lastAt) replaced.span.latest = latest;
  }

  /** For each of `suiteRuns`, which must be oldest first, the target whose values belong to the series of `tracked`. */
  targetsOver(suiteRuns: readonly Listing[], tracked: Tracked): readonly string[] {
    const targets: string[] = [];
    let span = this.#spans.get(keyOf(tracked));
    for (const { startedAt } of suiteRuns.toReversed()) {
      while (span?.replaced != null && startedAt < span.firstAt) span = span.replaced.span;
      targets.push(span?.target ?? tracked.target);
    }
    return targets.reverse();
  }

  /** Null unless the target is new in `suiteRun`, and others of its kind have gone. */
  changeAt({ startedAt }: Listing, tracked: Tracked): TargetChange | null {
    const span = this.#spans.get(keyOf(tracked));
    return span?.firstAt === startedAt ? span.change : null;
  }

  /** Whether an acceptance is for the target, or for one that it continues. Ignores its plan and metric. */
  isAcceptedBy({ target, since }: Acceptance, tracked: Tracked): boolean {
    if (target === undefined || target === tracked.target) return true;
    let replaced = this.#spans.get(keyOf(tracked))?.replaced ?? null;
    while (replaced !== null && replaced.span.target !== target) replaced = replaced.span.replaced;
    if (replaced === null) return false;
    // A target that has returned goes on separately, and what is accepted for it from then on is its own.
    return replaced.span.lastAt === replaced.lastAt || Date.parse(since) <= Date.parse(replaced.lastAt);
  }

  /** The target under which an entry is shown: the latest of those that have replaced its own for good. */
  latestTarget(suite: string, { plan, target }: SuiteEntry): string {
    return this.#spans.get(keyOf({ suite, plan, target }))?.latest ?? target;
  }

  /** Like `runSubject`, with the entry's `latestTarget`. */
  subjectOf(suite: string, run: SuiteEntry): string {
    return runSubject({ plan: run.plan, target: this.latestTarget(suite, run) });
  }
}

/** Whether both targets are paths or checkouts of one store, with the same suffixes. */
export function canReplace(a: string, b: string): boolean {
  return kindOf(a) !== null && kindOf(a) === kindOf(b);
}

function newSpan(target: string, startedAt: string, gone: readonly Span[], addedCount: number): Span {
  const [span] = gone;
  const isContinued = span !== undefined && gone.length === 1 && addedCount === 1;
  return {
    target,
    firstAt: startedAt,
    lastAt: startedAt,
    change: gone.length === 0 ? null : { gone: gone.map((one) => one.target), isContinued },
    replaced: isContinued ? { span, lastAt: span.lastAt } : null,
    latest: target,
  };
}

/** The distinct paths and checkouts of a suite run, by plan and kind. */
function groupsOf({ suite, runs }: Listing): ReadonlyMap<string, readonly Tracked[]> {
  const groups = new Map<string, readonly Tracked[]>();
  for (const { plan, target } of runs) {
    const kind = kindOf(target);
    if (kind === null) continue;
    const group = JSON.stringify([suite, plan, kind]);
    const others = (groups.get(group) ?? []).filter((member) => member.target !== target);
    groups.set(group, [...others, { suite, plan, target }]);
  }
  return groups;
}

/** A history has only a target's text, which is read here without the registry that ran it. */
function kindOf(target: string): string | null {
  const [, store, suffixes = ""] = OWN_BUILD.exec(target) ?? [];
  return store === undefined ? null : `${store}${suffixes.split("+").sort().join("+")}`;
}

function keyOf({ suite, plan, target }: Tracked): string {
  return JSON.stringify([suite, plan, target]);
}
