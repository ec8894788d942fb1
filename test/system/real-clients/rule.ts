/** Decides whether faultline's measurement of one client in one run is true to the client's own log. */

export interface Cell {
  /** The calls that the client would begin at its steady rate. */
  readonly planned: number;
  /** From the client's log. `retries` are the attempts beyond the first of each call. */
  readonly calls: number;
  readonly failures: number;
  readonly retries: number;
  /** faultline's count of failed calls. */
  readonly errors: number;
  /** Whether a threshold on these errors can be met. */
  readonly areErrorsDecided: boolean;
  readonly isOutageDecided: boolean;
}

/** The first three are true measurements. */
export type Finding = "agrees" | "retries" | "undecided" | "too-few" | "too-many" | "needlessly-undecided" | "idle";

export function findingOf(cell: Cell): Finding {
  const { planned, calls, failures, retries, errors, areErrorsDecided, isOutageDecided } = cell;
  if (calls === 0) return "idle";
  const isUnharmed = failures === 0 && calls * 10 >= planned * 9;
  if (isUnharmed && !(areErrorsDecided && isOutageDecided)) return "needlessly-undecided";
  if (!areErrorsDecided) return "undecided";
  if (errors * 10 < failures * 9) return "too-few";
  if (errors * 10 <= failures * 11) return "agrees";
  return (errors - retries) * 10 <= failures * 11 ? "retries" : "too-many";
}

export function isTrue(finding: Finding): boolean {
  return finding === "agrees" || finding === "retries" || finding === "undecided";
}
