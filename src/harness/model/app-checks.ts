/** What a plan expects of an application, and the evidence that a run records about it (apps.jsonl.gz). */
import type { TrafficRecord } from "./app-traffic.ts";

/** A regular expression for a plain line, or one for each named field of a JSON line. */
export type LinePattern = string | Readonly<Record<string, string>>;

/** The settings of an application that its checks use. */
export interface AppChecks {
  readonly leads?: Leads | undefined;
  readonly view?: View | undefined;
  /** The prefix of the keys whose changes the report shows. Default: that of `view`. */
  readonly keys?: string | undefined;
  /** The codes with which an instance may exit without a fault. For the default, see checks/apps/exits.ts. */
  readonly exits?: readonly number[] | undefined;
  /** For a job, which runs to an end: how long after the load each instance must have exited, in milliseconds. */
  readonly finishWithin?: number | undefined;
  readonly verify?: readonly string[] | undefined;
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
  /** How long a former holder may go on. Default: the TTL after a revocation, otherwise 2 s. */
  readonly stepDownMs?: number | undefined;
  /** How long there may be no holder while no fault is active. */
  readonly withinMs: number;
  /** How much later than the event its line may arrive. */
  readonly outputDelayMs: number;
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
}

/** A key on which a view and the store differed in every comparison. A null value means that the key is absent. */
export interface ViewDifference {
  readonly key: string;
  readonly viewed: string | null;
  /** When the instance last reported the key; null if it never did. */
  readonly viewedNs: number | null;
  readonly stored: string | null;
}

type InstanceRecord = { readonly instance: string } & (
  | { readonly kind: "started" | "paused" | "resumed" }
  /** `planned` is true if a fault ended the instance. */
  | { readonly kind: "exited"; readonly code: number | null; readonly signal: string | null; readonly planned: boolean }
  | { readonly kind: "lease-revoked"; readonly ttlMs: number }
  /** A line that only the report uses. */
  | { readonly kind: "line"; readonly text: string }
  /** The line that begins a hold. `lock` is present if the plan tells several locks apart. */
  | { readonly kind: "acquired"; readonly text: string; readonly token?: string; readonly lock?: string }
  /** The line that ends the instance's hold of `lock`, or without it all of its holds. */
  | { readonly kind: "released"; readonly text: string; readonly lock?: string }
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
    }
  /** The instance was running at the end, but its view could not be compared. */
  | { readonly kind: "not-compared"; readonly reason: string }
);

export type AppRecord = { readonly atNs: number; readonly app: string } & (
  | InstanceRecord
  | TrafficRecord
  /** A change of one of the application's keys. A null value is a deletion. */
  | { readonly kind: "key"; readonly key: string; readonly value: string | null; readonly revision: number }
  /** The end of `verify`. `code` is null if it did not run to its end, and `output` then says why. */
  | { readonly kind: "verified"; readonly startNs: number; readonly code: number | null; readonly output: string }
  /** The last record of an application. `omitted` counts the lines and key changes that the report lacks. */
  | { readonly kind: "ended"; readonly omitted: number }
);

export type AppRecordOf<Kind extends AppRecord["kind"]> = AppRecord & { readonly kind: Kind };

export function recordsOfKind<Kind extends AppRecord["kind"]>(
  records: readonly AppRecord[],
  kind: Kind,
): readonly AppRecordOf<Kind>[] {
  return records.filter((record): record is AppRecordOf<Kind> => record.kind === kind);
}
