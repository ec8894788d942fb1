/** What a plan expects of an application, and the evidence that a run records about it (apps.jsonl.gz). */
import type { TrafficRecord } from "./traffic.ts";

/** A regular expression for a plain line, or one for each named field of a JSON line. */
export type LinePattern = string | Readonly<Record<string, string>>;

/** The settings of an application that its checks use. */
export interface AppChecks {
  readonly leads?: Leads | undefined;
  readonly view?: View | undefined;
  /** The prefix of the keys whose changes the report shows. Default: that of `view`. */
  readonly keys?: string | undefined;
  /** The codes with which an instance may exit without a fault. For the default, see apps/checks/exits.ts. */
  readonly exits?: readonly number[] | undefined;
  /** For a job, which runs to an end: how long after the load each instance must have exited, in milliseconds. */
  readonly finishWithin?: number | undefined;
  /** A list is the command alone; see `verifyOf`. */
  readonly verify?: readonly string[] | Verify | undefined;
  readonly probe?: Probe | undefined;
  readonly ready?: Ready | undefined;
}

/** A command that must exit with 0 after the load. */
export interface Verify {
  readonly command: readonly string[];
  /** Whether it runs for each instance, rather than for the first. */
  readonly each: boolean;
  /** For how long it is repeated until it succeeds. Default: it runs once. */
  readonly withinMs?: number | undefined;
}

/** An application's `verify` in its long form. */
export function verifyOf({ verify }: AppChecks): Verify | undefined {
  return verify === undefined || "command" in verify ? verify : { command: verify, each: false };
}

/** A command that prints an instance's state. `leads` and `view` then match its lines, and not the instance's own. */
export interface Probe {
  readonly command: readonly string[];
  /** The pause between two probes of an instance. */
  readonly everyMs: number;
  readonly timeoutMs: number;
}

/** What the first phase waits for: either a `line` of each instance, or a `command` that exits with 0 for each. */
export interface Ready {
  readonly line?: LinePattern | undefined;
  readonly command?: readonly string[] | undefined;
  readonly withinMs: number;
}

/** The default time that a former holder has to step down, from when its successor appears or it resumes. */
export const STEP_DOWN_MS = 2000;

/** The lines with which an instance reports that it holds a lock or leadership. */
export interface Leads {
  readonly from: LinePattern;
  readonly until?: LinePattern | undefined;
  /** The group or JSON field of a `from` line that has the fencing token. */
  readonly token?: string | undefined;
  /** The group or JSON field that has the name of the lock, if there are several. */
  readonly lock?: string | undefined;
  /** How long a former holder may go on. For the default, see apps/checks/step-down.ts. */
  readonly stepDownMs?: number | undefined;
  /** How long there may be no holder while no fault is active. Read it through `fixedWithinMs`. */
  readonly withinMs?: number | undefined;
  /** `withinMs` is the default, to which the lease's TTL is added. */
  readonly withinAddsTtl?: true;
  /** How much later than the event its line may arrive. */
  readonly outputDelayMs: number;
}

/** What an application may need beyond its lease's TTL to recover from a fault: to reconnect, restart or retry. */
export const RECOVERY_MARGIN_MS = 30_000;

/** The limit that the plan sets with `leads.within`, or undefined if the limit follows the TTL. */
export function fixedWithinMs({ withinMs, withinAddsTtl }: Partial<Leads> = {}): number | undefined {
  // A program that replaces the default sets a limit, even if it leaves `withinAddsTtl` in place.
  return withinAddsTtl === true && withinMs === RECOVERY_MARGIN_MS ? undefined : withinMs;
}

/** The lines with which an instance reports its copy of the keys with a prefix. */
export interface View {
  readonly prefix: string;
  readonly put?: LinePattern | undefined;
  readonly delete?: LinePattern | undefined;
  /** Replaces the view with the line's `entries`, or empties it. */
  readonly snapshot?: LinePattern | undefined;
  /** How long after the load the view may differ from the store. */
  readonly withinMs: number;
  /** How long a key may differ while no fault affects the instance. Default: a long lag is only a warning. */
  readonly maxLagMs?: number | undefined;
  readonly writes?: Writes | undefined;
}

/** The keys that faultline puts under a view's prefix. `{n}` in `key` and `value` counts the writes from 1. */
export interface Writes {
  readonly key: string;
  readonly value: string;
  readonly everyMs: number;
  /** Whether some of the keys are deleted again. */
  readonly deletes: boolean;
}

/** A time in which a view was `behind` a change of the store, or had `diverged` by a change that the store lacked. */
export interface ViewLag {
  readonly key: string;
  readonly state: "behind" | "diverged";
  readonly startNs: number;
  readonly endNs: number;
}

/** When the store had changes that would have left an instance's view wrong if it had missed them. */
export interface ViewChanges {
  /** For each fault on the instance. */
  readonly cuts: readonly { readonly fault: string; readonly during: boolean; readonly after: boolean }[];
  /** After all faults of the run, and after the instance first reported its view. */
  readonly afterAll: boolean;
}

/** A key on which a view and the store differed in every comparison. A null value means that the key is absent. */
export interface ViewDifference {
  readonly key: string;
  readonly viewed: string | null;
  /** When the instance last reported the key; null if it never did. */
  readonly viewedNs: number | null;
  readonly stored: string | null;
  /** A possible cause in the plan's patterns. */
  readonly hint?: string;
}

type InstanceRecord = { readonly instance: string } & (
  | { readonly kind: "started" | "paused" | "resumed" }
  /** `planned` is true if a fault ended the instance. */
  | { readonly kind: "exited"; readonly code: number | null; readonly signal: string | null; readonly planned: boolean }
  | { readonly kind: "lease-revoked"; readonly ttlMs: number; readonly lease?: string }
  /** A line that only the report uses. */
  | { readonly kind: "line"; readonly text: string }
  /** The line that begins a hold. `lock` is present if the plan tells several locks apart. */
  | { readonly kind: "acquired"; readonly text: string; readonly token?: string; readonly lock?: string }
  /** The line that ends the instance's hold of `lock`, or without it all of its holds. */
  | { readonly kind: "released"; readonly text: string; readonly lock?: string; readonly probeFailed?: true }
  /** Output was discarded that a check may have needed. */
  | { readonly kind: "dropped" }
  /**
   * The view was compared with the store's `keys` keys from `startNs` on. `stale` counts the keys that differed
   * throughout and that the store did not change meanwhile, and `differences` has the first few. `moving` counts those
   * that it did change.
   */
  | {
      readonly kind: "compared";
      readonly startNs: number;
      readonly keys: number;
      readonly stale: number;
      readonly moving: number;
      readonly differences: readonly ViewDifference[];
      /** Absent in the runs of releases up to 4da1c54c. */
      readonly changes?: ViewChanges;
    }
  /** The longest lag of the view that began in each second. Unless it `isComplete`, some were not measured. */
  | { readonly kind: "lag-measured"; readonly lags: readonly ViewLag[]; readonly isComplete: boolean }
  /** The fault has compacted the history past the instance's watch. */
  | { readonly kind: "watch-compacted"; readonly fault: string }
  /** Precedes the end of a probed hold: the time from the end of its first probe to the start of its last. */
  | { readonly kind: "hold-probed"; readonly startNs: number; readonly endNs: number; readonly lock?: string }
  /** No probe of the instance succeeded in the whole run. */
  | { readonly kind: "not-probed"; readonly reason: string }
  /** The instance was running at the end, but its view could not be compared. */
  | { readonly kind: "not-compared"; readonly reason: string }
);

export type AppRecord = { readonly atNs: number; readonly app: string } & (
  | InstanceRecord
  | TrafficRecord
  /** A change of one of the application's keys. A null value is a deletion. */
  | { readonly kind: "key"; readonly key: string; readonly value: string | null; readonly revision: number }
  /** The end of `verify`. `code` is null if it did not run to its end, and `output` then says why. */
  | {
      readonly kind: "verified";
      readonly startNs: number;
      readonly code: number | null;
      readonly output: string;
      /** The instance, if the command ran for each. */
      readonly of?: string;
    }
  /**
   * The last record of an application. `omitted` counts the lines and key changes that the report lacks. `whyNoHold` is
   * present if no hold began and the output suggests a cause. `revision` is that of the checks' rules, and absent up to
   * 0.3.0.
   */
  | { readonly kind: "ended"; readonly omitted: number; readonly whyNoHold?: string; readonly revision?: number }
);

/** A stored run keeps its verdict, so it records which rules apply. Since 2, a fault can leave an overlap undecided. */
export const RULES_REVISION = 2;

export type AppRecordOf<Kind extends AppRecord["kind"]> = AppRecord & { readonly kind: Kind };

export function recordsOfKind<Kind extends AppRecord["kind"]>(
  records: readonly AppRecord[],
  kind: Kind,
): readonly AppRecordOf<Kind>[] {
  return records.filter((record): record is AppRecordOf<Kind> => record.kind === kind);
}
