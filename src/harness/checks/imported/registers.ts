/** Checks compare-and-set registers, and finds out whether the result rests on their initial value. */
import { excerpt, type ImportedOperation, type KeyedOperations, type RegisterAction } from "../../history/imported.ts";
import type { Budget } from "../budget.ts";
import { registerProblem } from "./keys.ts";
import { type KeyResult, type KeysResult, searchAll } from "./problem.ts";

const NIL = "nil";
/** Besides nil, the value at which Jepsen's tests commonly start a register. No history records that set-up. */
const ZERO = "0";
/** Maximum number of other initial values from which a violated register is searched again. */
const RETRIES_MAX = 16;

interface Register {
  readonly key: string;
  readonly operations: readonly ImportedOperation<RegisterAction>[];
  /** The values that an operation may have found in the register before any write. */
  readonly candidates: ReadonlySet<string>;
}

interface RegisterResult extends KeyResult {
  /** Set for a violation that another initial value removes, or may remove. */
  readonly restsOnInitial?: true;
}

/** `stated` is the initial value of every register, as canonical EDN. Null assumes nil. */
export function checkRegisters(
  keys: KeyedOperations<RegisterAction>,
  stated: string | null,
  budget: Budget,
): KeysResult {
  const registers = [...keys].map(([key, operations]) => ({ key, operations, candidates: candidatesOf(operations) }));
  const initial = stated ?? NIL;
  const assumed = searchFrom(
    registers.map((register) => [register, initial]),
    budget,
  );
  const fromZero = stated === null ? resultsFromZero(registers, assumed, budget) : null;
  const results = withInitialValues(registers, fromZero ?? assumed, fromZero === null ? initial : ZERO, budget);
  if (fromZero !== null) {
    const assumption =
      "The history does not record the initial value: it is not linearizable from nil, and was checked from 0. State it with --initial 0 or --initial nil.";
    return { results, assumption, isConclusive: false };
  }
  const restsOnIt = results.some(({ verdict }) => verdict === "invalid")
    ? results.some(({ restsOnInitial }) => restsOnInitial)
    : registers.some(({ candidates }) => candidates.has(initial));
  const assumption = `Assumes the initial value ${excerpt(initial)} (${stated === null ? "the default of " : ""}--initial).`;
  return { results, assumption: restsOnIt ? assumption : null, isConclusive: true };
}

/**
 * Only the operations that start before the first one returns matter. That one either saw the initial value itself, or
 * follows a write, which no later operation can precede.
 */
function candidatesOf(operations: Register["operations"]): ReadonlySet<string> {
  const firstEnd = operations.reduce((first, { end }) => Math.min(first, end ?? first), Number.POSITIVE_INFINITY);
  const early = operations.filter(({ start, action }) => start <= firstEnd && action.kind !== "write");
  return new Set(early.map(({ action }) => (action.kind === "cas" ? action.expected : action.value)));
}

function searchFrom(starts: readonly (readonly [Register, initial: string])[], budget: Budget): readonly KeyResult[] {
  return searchAll(
    starts.map(([{ key, operations }, initial]) => registerProblem(key, operations, initial)),
    budget,
  );
}

/** The results if every register starts at 0, provided that this removes a violation and adds none. Otherwise null. */
function resultsFromZero(
  registers: readonly Register[],
  fromNil: readonly KeyResult[],
  budget: Budget,
): readonly KeyResult[] | null {
  const fails = (results: readonly KeyResult[], i: number): boolean => results[i]?.verdict === "invalid";
  if (!registers.some(({ candidates }, i) => fails(fromNil, i) && candidates.has(ZERO))) return null;
  const affected = registers.filter(({ candidates }) => candidates.has(NIL) || candidates.has(ZERO));
  const searched = searchFrom(
    affected.map((register) => [register, ZERO]),
    budget,
  );
  const byRegister = new Map(affected.map((register, i) => [register, searched[i]]));
  const results = registers.map((register, i) => byRegister.get(register) ?? (fromNil[i] as KeyResult));
  const changed = [...registers.keys()].filter((i) => fails(results, i) !== fails(fromNil, i));
  return changed.length > 0 && changed.every((i) => fails(fromNil, i)) ? results : null;
}

/**
 * Searches each violated register again from its other candidates. A violation that one of them removes says so. If
 * none does, the finding is the one that got furthest, since an earlier one may only reflect a wrong initial value.
 */
function withInitialValues(
  registers: readonly Register[],
  results: readonly KeyResult[],
  initial: string,
  budget: Budget,
): readonly RegisterResult[] {
  const others = registers.map(({ candidates }, i) =>
    results[i]?.verdict === "invalid" ? [...candidates].filter((value) => value !== initial) : [],
  );
  const valuesOf = (i: number): readonly string[] => others[i]?.slice(0, RETRIES_MAX) ?? [];
  const starts = registers.flatMap((register, i) => valuesOf(i).map((value) => [register, value] as const));
  const searched = searchFrom(starts, budget).values();
  return results.map((own, i): RegisterResult => {
    const tried = valuesOf(i).map((value) => ({ value, ...(searched.next().value as KeyResult) }));
    const noted = ({ finding }: KeyResult, note: string): KeyResult =>
      finding === null ? own : { ...own, finding: { ...finding, text: `${finding.text} ${note}` } };
    const cure = tried.find(({ verdict }) => verdict === "valid");
    if (cure !== undefined || tried.filter(({ verdict }) => verdict === "invalid").length !== others[i]?.length) {
      const other = cure === undefined ? "others are undecided" : `from ${excerpt(cure.value)}, it is linearizable`;
      return { ...noted(own, `This rests on the initial value ${excerpt(initial)}; ${other}.`), restsOnInitial: true };
    }
    const [furthest] = tried
      .filter(({ blockedAt }) => blockedAt > own.blockedAt)
      .sort((a, b) => b.blockedAt - a.blockedAt);
    if (furthest === undefined) return own;
    return noted(furthest, `This is from the initial value ${excerpt(furthest.value)}; any other fails no later.`);
  });
}
