/**
 * Finds the key that makes the summary of a `range` wrong. If only one does, the sums of the fields differ from the
 * model's by exactly its error. The digest depends on the order of the keys, so it tells which key has that error.
 */
import { addToDigest, type DigestFields, removeFromDigest } from "../../model/calls.ts";
import type { ResponseDetails } from "../../model/history.ts";
import { type Key, type KeyState, live } from "../model/store.ts";
import { mismatchText, stateText } from "../steps.ts";
import type { Explanation } from "./anomaly.ts";

type RangeSummary = NonNullable<ResponseDetails["range"]>;

/** The fields that a summary may leave out. They are then 0 for every key. */
interface Omissions {
  readonly lacksCreateRevisions: boolean;
  readonly lacksVersions: boolean;
}

/** A position among the keys, and what the response had there. Null means no key. */
interface Suspect {
  readonly at: number;
  readonly got: DigestFields | null;
}

/** The code in a summary of every value that the run did not write. */
const FOREIGN_VALUE = -1;
const ZEROS: DigestFields = [0, 0, 0, 0];

/** `keys` are those of the range, in order. Returns null unless exactly one of them explains the whole summary. */
export function explainWrongKey(
  range: RangeSummary,
  keys: readonly Key[],
  revision: number,
  omissions: Omissions,
): Explanation | null {
  const states = keys.map((key) => key.at(revision));
  const expected = states.map((state) => (state === null ? null : fieldsOf(state, omissions)));
  // The digest has no names, so it fits every deleted key in a gap, and also a key that the model does not know.
  const isPlausible = ({ at, got }: Suspect): boolean =>
    got === null || expected[at] !== null || onceHad(keys[at] as Key, got, omissions);
  const [suspect, ...others] = suspectsOf(range, expected).filter(isPlausible);
  if (suspect === undefined || others.length > 0) return null;
  const key = keys[suspect.at] as Key;
  const right = expected[suspect.at] ?? null;
  let reason: string;
  if (suspect.got === null) reason = `it lacks ${stateText(key.name, key.at(revision))}`;
  else if (right === null) reason = `it has ${key.name}, which did not exist`;
  else if (suspect.got[0] === FOREIGN_VALUE && right[0] !== FOREIGN_VALUE)
    reason = `for ${key.name}, its value is none that the run wrote`;
  else reason = `for ${key.name}, its ${mismatchText(stateWith(right), stateWith(suspect.got))}`;
  return { class: "wrong result", reason, against: key.lastChange(revision)?.writer };
}

/** The positions at which one changed, added or removed key gives the summary's count, sums and digest. */
function suspectsOf(range: RangeSummary, expected: readonly (DigestFields | null)[]): Suspect[] {
  const existing = expected.filter((fields) => fields !== null);
  const errors = existing.reduce(
    (rest, fields) => combined(rest, fields, (sum, field) => (sum - field) | 0),
    range.sums ?? ZEROS,
  );
  // For each key, the digest from which the later keys lead to the recorded one.
  const needed = new Int32Array(expected.length);
  for (let at = expected.length - 1, digest = range.digest; at >= 0; at--) {
    needed[at] = digest;
    const fields = expected[at];
    if (fields != null) digest = removeFromDigest(digest, fields);
  }
  const suspects: Suspect[] = [];
  let before = 0;
  for (const [at, fields] of expected.entries()) {
    const got = combined(fields ?? ZEROS, errors, (field, error) => field + error);
    const timesShown = range.count - existing.length + (fields === null ? 0 : 1);
    if (timesShown === 1 && addToDigest(before, ...got) === needed[at]) suspects.push({ at, got });
    if (timesShown === 0 && before === needed[at] && got.every((field) => (field | 0) === 0))
      suspects.push({ at, got: null });
    if (fields !== null) before = addToDigest(before, ...fields);
  }
  return suspects;
}

function onceHad({ changes }: Key, got: DigestFields, omissions: Omissions): boolean {
  return changes.some(
    (change) => live(change) !== null && fieldsOf(change, omissions).every((field, i) => field === got[i]),
  );
}

function combined(a: DigestFields, b: DigestFields, combine: (a: number, b: number) => number): DigestFields {
  return [combine(a[0], b[0]), combine(a[1], b[1]), combine(a[2], b[2]), combine(a[3], b[3])];
}

function fieldsOf(state: KeyState, { lacksCreateRevisions, lacksVersions }: Omissions): DigestFields {
  const value = typeof state.value === "number" ? state.value : FOREIGN_VALUE;
  return [value, lacksCreateRevisions ? 0 : state.createRevision, state.modRevision, lacksVersions ? 0 : state.version];
}

function stateWith([value, createRevision, modRevision, version]: DigestFields): KeyState {
  return { value, createRevision, modRevision, version, lease: null };
}
