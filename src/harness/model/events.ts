/** By which a run is told to stop: it heals, stops and writes down what there is. */
export type StopSignal = "SIGHUP" | "SIGINT" | "SIGTERM";

/** One number that says what a fault did. */
export interface FaultFigure {
  /** For people, to stand before its value: "held back", "connections cut", "new leader after". Unique in its event. */
  readonly name: string;
  readonly value: number;
  readonly unit: "bytes" | "count" | "ns";
}

export type RunEvent = { readonly atNs: number } & (
  | { readonly kind: "phase-started"; readonly phase: string }
  | { readonly kind: "phase-ended"; readonly phase: string }
  | { readonly kind: "member-started"; readonly member: string; readonly pid: number }
  /** `planned` false: nobody in the plan asked for it. `crashed`: nobody at all did, it ended by itself. */
  | {
      readonly kind: "member-exited";
      readonly member: string;
      readonly code: number | null;
      readonly signal: string | null;
      readonly planned: boolean;
      readonly crashed: boolean;
      /** Of a crash, by the member's own last words; absent where it had none, and in runs of earlier versions. */
      readonly reason?: string;
    }
  /**
   * The member declined to serve after a fault that entitles it to (its data was corrupted), and stays down. From then
   * on no check expects anything of it, nor availability of a cluster that has lost its quorum this way.
   */
  | { readonly kind: "member-refused"; readonly member: string; readonly fault?: string; readonly reason?: string }
  | { readonly kind: "leader"; readonly member: string; readonly term: number }
  /** By its own log it begins to send another member the whole store. */
  | { readonly kind: "snapshot-sent"; readonly member: string }
  | {
      readonly kind: "fault-injected";
      readonly fault: string;
      readonly members: readonly string[];
      readonly description: string;
    }
  /** Its effect was not seen, so having withstood it means nothing. */
  | { readonly kind: "fault-unproven"; readonly fault: string; readonly reason: string }
  | { readonly kind: "fault-healed"; readonly fault: string }
  /** What it did, once that is known: at its end, or some time after it. */
  | { readonly kind: "fault-measured"; readonly fault: string; readonly figures: readonly FaultFigure[] }
  /** The time in which each member answered over the ways that the fault is about; null: it did not answer. */
  | {
      readonly kind: "round-trips";
      readonly fault: string;
      readonly when: "before" | "during" | "after";
      readonly membersNs: Readonly<Record<string, number | null>>;
    }
  | { readonly kind: "interrupted"; readonly signal: StopSignal }
  /**
   * After the load: every member shows the same revision, or did not within the limit; -1 for one that does not answer. Where
   * others write, too, revisions never stand still: there every member has reached `needed`, the newest change of the run's keys.
   */
  | {
      readonly kind: "converged";
      readonly converged: boolean;
      readonly revisions: Readonly<Record<string, number>>;
      readonly needed?: number;
      /** Members that did not serve before the wait timed out, and what they did not serve. Absent in earlier runs. */
      readonly unserved?: Readonly<Record<string, "reads" | "writes">>;
      readonly waitedNs?: number;
      /** The wait reached its overall limit while members still made progress. */
      readonly progressing?: true;
    }
  /** What a check asked the members at the end, and what each of them said; null: nothing. */
  | {
      readonly kind: "observed";
      readonly check: string;
      readonly members: Readonly<Record<string, string | null>>;
      /** For people. */
      readonly text: string;
    }
  /** After that: every watcher has delivered the newest change of the run's keys that any answer showed, or has not within the limit. */
  | {
      readonly kind: "watchers-waited";
      readonly caughtUp: boolean;
      /** The wait reached its overall limit while events still arrived: what is missing is late, not lost. */
      readonly progressing?: true;
    }
  /**
   * After the phases: how many leases each member had revoked because they had run out, by its own counter, since the load began;
   * -1 for one that does not say.
   */
  | { readonly kind: "leases-revoked"; readonly counts: Readonly<Record<string, number>> }
  /** Something of ours failed: nothing follows from this run. */
  | { readonly kind: "harness-broke"; readonly reason: string }
  | { readonly kind: "note"; readonly text: string }
);
