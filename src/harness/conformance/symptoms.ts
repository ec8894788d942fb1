/** Describes the difference that a known bug or a deviation causes in a row. */
import type { Difference, Json, RowObservation } from "./result.ts";

export type Symptom = (difference: Difference) => boolean;

/** Whether the row is wrong in just this way. */
export function hasSymptom({ status, difference }: RowObservation, symptom: Symptom | undefined): boolean {
  return status === "wrong" && difference !== undefined && symptom?.(difference) === true;
}

/** The field at `path` has the wrong value `actual`, or without that, any wrong value. */
export function wrongField(path: string, actual?: Json): Symptom {
  return (one) =>
    (one.kind === "value" || one.kind === "condition") &&
    one.path === path &&
    (actual === undefined || one.actual === actual);
}

export function wrongLength(path: string, actual: number): Symptom {
  return (one) => one.kind === "length" && one.path === path && one.actual === actual;
}

/** The call succeeded, although etcd fails it with this message. */
export function missingError(message: string): Symptom {
  return (one) => one.kind === "success" && one.expectedError === message;
}

export function anyOf(...symptoms: readonly Symptom[]): Symptom {
  return (difference) => symptoms.some((symptom) => symptom(difference));
}
