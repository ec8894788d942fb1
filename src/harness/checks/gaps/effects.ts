/**
 * Tells in which order one request may put and delete a key. etcd rejects most transactions that do both, but accepts
 * those whose delete is open-ended.
 */
import type { Call } from "../../model/calls.ts";
import { inRange } from "../model/store.ts";

/** What a request may do to one key, over all of its branches. */
export interface Effects {
  /** It may put the key without deleting it first, which raises the version of an existing key. */
  readonly updates: boolean;
  /** It may delete the key and then put it, which resets the version. */
  readonly rewrites: boolean;
  /** It may put the key and then delete it, so that only a watch sees the put. */
  readonly undoes: boolean;
}

/** `steps` are executed in order. */
export function effectsOf(steps: readonly Call[], key: string): Effects {
  const sequences = [...sequencesAfter(new Set([""]), steps, key)];
  return {
    updates: sequences.some((sequence) => sequence.startsWith("P")),
    rewrites: sequences.some((sequence) => sequence.includes("DP")),
    undoes: sequences.some((sequence) => sequence.includes("PD")),
  };
}

/** A sequence has P for each put of the key and D for each delete. Repetitions are left out, so there are few. */
function sequencesAfter(before: ReadonlySet<string>, steps: readonly Call[], key: string): ReadonlySet<string> {
  let sequences = before;
  for (const step of steps) {
    if (step.kind === "txn") {
      const [success, failure] = [step.success, step.failure].map((branch) => sequencesAfter(sequences, branch, key));
      sequences = new Set([...(success ?? []), ...(failure ?? [])]);
    } else if (step.kind !== "range" && inRange(key, step)) {
      const letter = step.kind === "put" ? "P" : "D";
      const isRepeated = (sequence: string): boolean => sequence.endsWith(letter) || sequence.length === 3;
      sequences = new Set(Array.from(sequences, (sequence) => (isRepeated(sequence) ? sequence : sequence + letter)));
    }
  }
  return sequences;
}
