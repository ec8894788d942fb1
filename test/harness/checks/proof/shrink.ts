/**
 * Shrinks the script of a history that has some property. Every candidate is executed again, so the shrunk history is
 * correct by construction too, which would not hold if records were removed.
 */
import type { Call } from "../../../../src/harness/model/calls.ts";
import { type Generated, perform } from "./generate.ts";
import type { Script, Step } from "./script.ts";

/** Bounds the time of one shrinking, in which each attempt checks a history. */
const ATTEMPTS_MAX = 4000;

export function shrinkScript(original: Script, holds: (generated: Generated) => boolean): Script {
  let script = original;
  let attempts = 0;
  const adopt = (steps: readonly Step[]): boolean => {
    if (attempts++ >= ATTEMPTS_MAX || !holds(perform({ ...script, steps }))) return false;
    script = { ...script, steps };
    return true;
  };
  for (let before: Script | null = null; before !== script;) {
    before = script;
    for (let size = Math.ceil(script.steps.length / 2); size >= 1; size >>= 1)
      for (let end = script.steps.length; end > 0; end -= size)
        adopt(script.steps.toSpliced(Math.max(0, end - size), Math.min(size, end)));
    // A step with a fixed call no longer follows the store's state, so calls are simplified only when no step can go.
    if (before !== script) continue;
    for (let at = 0; at < script.steps.length; at++) {
      const simplify = (): boolean => simplerSteps(script, at).some((step) => adopt(script.steps.with(at, step)));
      while (simplify());
    }
  }
  return script;
}

function simplerSteps(script: Script, at: number): Step[] {
  const step = script.steps[at]!;
  if (step.kind !== "request") return [];
  const call = perform(script).calls.get(step);
  const { envelope, fate, atNs } = step;
  const answered = {
    ...step,
    fate: "served",
    envelope: { ...envelope, endNs: Math.max(envelope.endNs, atNs) },
  } as const;
  return [
    ...(fate === "applied" ? [answered] : []),
    ...(call === undefined ? [] : simplerCalls(call).map((simpler) => ({ ...step, call: simpler }))),
  ];
}

/** Each has one part less, so it is valid if the call is. */
function simplerCalls(call: Call): Call[] {
  if (call.kind !== "txn") {
    // A delete keeps its range, because etcd might reject a delete of the single key as a duplicate.
    const required = ["kind", "key", "value", ...(call.kind === "delete" ? ["rangeEnd"] : [])];
    const optional = Object.keys(call).filter((field) => !required.includes(field));
    return optional.map((field) => Object.fromEntries(Object.entries(call).filter(([name]) => name !== field)) as Call);
  }
  const simplerBranches = (branch: readonly Call[]): Call[][] =>
    branch.flatMap((inner, i) => [branch.toSpliced(i, 1), ...simplerCalls(inner).map((one) => branch.with(i, one))]);
  return [
    ...call.success,
    ...call.failure,
    ...call.compare.map((_, i) => ({ ...call, compare: call.compare.toSpliced(i, 1) })),
    ...simplerBranches(call.success).map((success) => ({ ...call, success })),
    ...simplerBranches(call.failure).map((failure) => ({ ...call, failure })),
  ];
}
