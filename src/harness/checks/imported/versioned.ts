/** Checks the registers of Jepsen's etcd test, which count their writes. */
import { excerpt, type ImportedOperation, type KeyedOperations, type VersionedAction } from "../../history/imported.ts";
import type { Budget } from "../budget.ts";
import { registerModel } from "../wgl/models.ts";
import { keySubject, registerText } from "./keys.ts";
import { type KeyResult, type Problem, searchAll } from "./problem.ts";

/**
 * Checks the versions alone first. That search is small and finds stale reads and lost writes, where the whole one
 * would first try every assignment of the writes of unknown outcome to versions.
 */
export function checkVersioned(keys: KeyedOperations<VersionedAction>, budget: Budget): readonly KeyResult[] {
  const problems = [...keys].map(([key, operations]) => versionedProblem(key, operations));
  const ofVersions = searchAll(problems.map(versionsOnly), budget);
  const rest = problems.filter((_, i) => ofVersions[i]?.verdict !== "invalid");
  return [...ofVersions.filter(({ verdict }) => verdict === "invalid"), ...searchAll(rest, budget)];
}

export interface VersionedState {
  readonly version: number;
  readonly value: string;
}

/** A register that starts empty at version 0, and whose every write adds 1 to the version. */
export function versionedProblem(
  key: string,
  operations: readonly ImportedOperation<VersionedAction>[],
): Problem<VersionedState, VersionedAction> {
  const known = operations.flatMap(({ action, end }) => (end === null ? [] : [action]));
  const claimed = new Set(known.flatMap(({ kind, version }) => (kind === "read" ? [] : [version])));
  const hasAllVersions = known.every(
    ({ kind, value, version }) => version !== null || (kind === "read" && value === "nil"),
  );
  const writesNil = operations.some(({ action }) => action.kind !== "read" && action.value === "nil");
  const highest = known.reduce((max, { version }) => Math.max(max, version ?? 0), 0);
  // Without this, writes of unknown outcome multiply the states. One cannot create a version that another write
  // reported, and explains nothing by creating one that no operation can have seen.
  const isOpen = (version: number): boolean =>
    !claimed.has(version) && (version <= highest || !hasAllVersions || writesNil);
  const step = (state: VersionedState, action: VersionedAction): VersionedState | undefined => {
    const value = registerModel.step(state.value, action);
    const version = action.kind === "read" ? state.version : state.version + 1;
    const isPossible = action.version === null ? action.kind === "read" || isOpen(version) : action.version === version;
    return typeof value === "string" && isPossible ? { version, value } : undefined;
  };
  return {
    model: {
      initial: { version: 0, value: "nil" },
      step,
      isPure: registerModel.isPure,
      stateKey: ({ version, value }) => `${version} ${value}`,
      inputKey: registerModel.inputKey,
    },
    operations,
    subject: keySubject(key),
    describe: (action) => `${registerText(action)}${action.version === null ? "" : ` at version ${action.version}`}`,
    describeState: ({ version, value }) => `${excerpt(value)} at version ${version}`,
    affects: ({ kind }) => kind !== "read",
  };
}

/** Ignores values, so that all writes of unknown outcome are alike. Whatever fails here fails the whole problem too. */
function versionsOnly(problem: Problem<VersionedState, VersionedAction>): Problem<number, VersionedAction> {
  const anyWrite = { kind: "write", value: "nil", version: null } as const;
  const step = (version: number, action: VersionedAction): number | undefined => {
    const next = action.kind === "read" ? version : version + 1;
    return (action.version ?? next) === next ? next : undefined;
  };
  return {
    ...problem,
    model: { ...problem.model, initial: 0, step, stateKey: (version) => version },
    operations: problem.operations.map((one) => (one.end === null ? { ...one, action: anyWrite } : one)),
    describeState: (version) => `version ${version}`,
  };
}
