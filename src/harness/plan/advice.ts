/** Works out from a file's schema what was meant by an unknown key, or by a value in the place of a map. */
import { nearest } from "../../base/nearest.ts";
import { alternativesOf, isFields, itemsOf, type JsonSchema, propertyOf, schemaAt } from "./json-schema.ts";

type Path = readonly PropertyKey[];

/** Other tools' words for our keys. They are only suggested, and only where the schema has the key. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  members: ["nodes", "replicas", "servers", "size"],
  member: ["node"],
  count: ["replicas", "nodes", "instances"],
  ratePerSecond: ["rate", "rps", "qps", "throughput"],
  concurrency: ["vus", "threads"],
  phases: ["stages", "scenarios"],
  deadline: ["timeout"],
  startTimeout: ["timeout"],
  command: ["cmd", "args"],
  faults: ["nemesis", "chaos"],
  "get-linearizable": ["read", "reads"],
  put: ["write", "writes", "set"],
};
const CHOICES_MAX = 3;

/** Returns a suffix such as "; did you mean steady?", or "" if no candidate is close to `word`. */
export function suggestion(word: string, candidates: readonly string[]): string {
  const meant = abbreviatedBy(word, candidates);
  const typo = meant.length === 0 ? nearest(word, candidates) : null;
  return typo === null && meant.length === 0 ? "" : `; did you mean ${typo ?? meant.join(" or ")}?`;
}

/**
 * Advice on the unknown `key` in `map`, which is at `path`, as a suffix for a message: the key that was meant, where
 * this one belongs, or else the valid keys.
 */
export function unknownKeyAdvice(schema: JsonSchema, path: Path, map: unknown, key: string): string {
  const keys = keysOf(schemaAt(schema, path));
  const synonym = keys.find((each) => isWordFor(key, each));
  if (synonym !== undefined) return `; did you mean ${synonym}?`;
  // A key that is right elsewhere is likelier than a typo: `rate` is two edits from `name`.
  const places = abbreviatedBy(key, keys).length > 0 ? [] : placesOf(key, schema, path, map);
  if (places.length > 0) return `; it belongs ${places.join(" or ")}`;
  return suggestion(key, keys) || (keys.length === 0 ? "; remove it" : `; the settings here are ${keys.join(", ")}`);
}

/** Advice on a `value` that stands where the schema has a map, as a suffix for a message. */
export function mapAdvice(schema: JsonSchema, path: Path, value: unknown): string {
  const map = schemaAt(schema, path);
  const keys = keysOf(map);
  const takesValue = (key: string): boolean =>
    alternativesOf(propertyOf(map, key)).some(({ type, enum: words }) =>
      typeof value === "number" ? type === "number" || type === "integer" : words?.includes(value),
    );
  const required = map?.required ?? [];
  const [key, other] = (required.length > 0 ? required : keys).filter(takesValue);
  if (key !== undefined && other === undefined) return `; did you mean { ${key}: ${value} }?`;
  return keys.length === 0 ? "" : `; its settings are ${keys.join(", ")}`;
}

/** The candidates that start with `word`, whatever its case and separators. One that equals it excludes the others. */
function abbreviatedBy(word: string, candidates: readonly string[]): readonly string[] {
  const equal = candidates.filter((one) => plain(one) === plain(word));
  if (equal.length > 0 || plain(word).length < 3) return equal;
  return candidates.filter((one) => plain(one).startsWith(plain(word))).slice(0, CHOICES_MAX);
}

function isWordFor(word: string, key: string): boolean {
  return plain(word) === plain(key) || (Object.hasOwn(SYNONYMS, key) && SYNONYMS[key]?.includes(word) === true);
}

function plain(word: string): string {
  return word.toLowerCase().replaceAll(/[-_]/g, "");
}

/** The nearest maps above or below `path` that have `key`. One that the user has written in `map` is preferred. */
function placesOf(key: string, schema: JsonSchema, path: Path, map: unknown): readonly string[] {
  const here = path.filter((step) => typeof step === "string");
  const found = [...pathsIn(schema, [])].flatMap((each) => {
    const [parent, name] = [each.slice(0, -1), each.at(-1) as string];
    if (!isWordFor(key, name) || parent.some((step, i) => step !== (here[i] ?? step))) return [];
    const isWritten = isFields(map) && Object.hasOwn(map, parent[here.length] ?? "");
    const place = parent.length === 0 ? "at the top level" : `under ${parent.join(".")}`;
    const distance = isWritten ? 0 : Math.abs(parent.length - here.length);
    return [{ distance, text: name === key ? place : `${place} as ${name}` }];
  });
  const least = Math.min(...found.map(({ distance }) => distance));
  return found.flatMap(({ distance, text }) => (distance === least ? [text] : [])).slice(0, CHOICES_MAX);
}

/** The path of every key in the schema, without list indexes. */
function* pathsIn(schema: JsonSchema | undefined, path: readonly string[]): Generator<readonly string[]> {
  for (const key of keysOf(schema)) {
    yield [...path, key];
    yield* pathsIn(schemaAt(schema, [key]), [...path, key]);
  }
}

/** The keys that any alternative of the schema allows in a map, or in the maps of a list. */
function keysOf(schema: JsonSchema | undefined): readonly string[] {
  const maps = alternativesOf(itemsOf(schema) ?? schema);
  return [
    ...new Set(
      maps.flatMap((one) => [...Object.keys(one.properties ?? {}), ...(one.propertyNames?.enum ?? []).map(String)]),
    ),
  ];
}
