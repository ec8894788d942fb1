/**
 * The keys, values, measures and plans that releases up to 0.9.0 spelled differently, and where they stand in files.
 * The readers of stored files replace them. The hashes that those releases stored, and the default names of faults,
 * use the table in reverse. A word is renamed only at its position, so a phase's name or a plugin's key never is.
 */

import { withFields, withItems } from "./copy-on-write.ts";

/** Maps old spellings to standard ones. */
type Words = Readonly<Record<string, string>>;
type Fields = Readonly<Record<string, unknown>>;
type Path = readonly PropertyKey[];

/** What has been renamed at one position of a file. The items of a list have the position of the list. */
export interface Position {
  readonly keys?: Words;
  readonly values?: Words;
  /** The positions below this one, by their standard keys. */
  readonly under?: Readonly<Record<string, Position>>;
  /** For a map whose content tells what it is. */
  readonly choose?: (fields: Fields) => Position | undefined;
  /** For a text that contains old spellings. It has no reverse. */
  readonly text?: (text: string) => string;
}

const MEASURES: Words = { rate: "throughput", unanswered: "errors", longest: "max", p999: "p99.9" };
/** Most texts have no old measure, and a suite history has millions of them. */
const ANY_OLD_MEASURE = new RegExp(`\\.(?:${Object.keys(MEASURES).join("|")})`);
export const OLD_PLAN = { name: "promises", standard: "safety" } as const;

/** A metric's name, or a text that has some, such as a threshold. */
export const METRIC_TEXT: Position = { text: withStandardMeasures };

export const PHASE_POSITION: Position = { keys: { ask: "via" } };

const CUT: Position = { under: { as: { values: { silence: "drop", refusal: "reject", break: "truncate" } } } };

const FAULTS: Readonly<Record<string, Position>> = {
  partition: { ...CUT, keys: { way: "direction" } },
  bridge: CUT,
  ring: CUT,
  "cut-clients": CUT,
  "cut-link": CUT,
  latency: { keys: { of: "member", way: "direction" } },
  disk: { under: { is: { values: { forgetful: "lossy" } } } },
  defragment: { keys: { together: "concurrency" } },
  upgrade: { keys: { back: "rollback" } },
  nemesis: { keys: { each: "faultDuration", eachMs: "faultDurationMs", rest: "quietPeriod", restMs: "quietPeriodMs" } },
};

/** The positions in a plan, both as a plan file and as plan.json has it. */
export const PLAN_POSITION: Position = {
  under: {
    clients: { keys: { watchAgainEvery: "rewatchEvery", watchAgainEveryMs: "rewatchEveryMs" } },
    leases: { keys: { through: "via" } },
    phases: PHASE_POSITION,
    faults: { under: { ...FAULTS, fault: { choose: ({ kind }) => lookUp(FAULTS, String(kind)) } } },
    thresholds: METRIC_TEXT,
  },
};

const TRACKING = { keys: { figures: "metrics" }, under: { metrics: METRIC_TEXT, thresholds: METRIC_TEXT } };
const SUITE_ENTRY: Position = {
  ...TRACKING,
  under: {
    ...TRACKING.under,
    limits: METRIC_TEXT,
    set: { choose: settingsPosition },
    optionalSettings: { text: (path) => standardSetting(path).path },
  },
};

/** The positions in a suite file. An entry's `plan` is also its name, so it is renamed only when the plan is loaded. */
export const SUITE_POSITION: Position = {
  ...TRACKING,
  under: {
    ...TRACKING.under,
    ...Object.fromEntries(["upgrades", "plans", "compare", "hunts", "search"].map((list) => [list, SUITE_ENTRY])),
    mustFail: { under: { plan: { values: { [OLD_PLAN.name]: OLD_PLAN.standard } } } },
    accepted: { under: { metric: METRIC_TEXT } },
    keep: { keys: { nights: "suiteRuns", failedOfAKind: "failuresPerKind" } },
  },
};

/**
 * The positions of the values in a map of a plan's settings. The paths are renamed only once the map has become a list,
 * because it may have both spellings of one path, and each of them is applied in its turn.
 */
function settingsPosition(values: Fields): Position {
  return { under: Object.fromEntries(Object.keys(values).map((path) => [path, standardSetting(path).position])) };
}

/** The standard form of a path as `--set` takes it, and the position of its value. */
export function standardSetting(path: string): { readonly path: string; readonly position: Position } {
  // The second step in one of these lists selects an item. Only a phase's name may contain dots.
  const [start = "", list] =
    /^(phases)\..+?(?=\.ask(?:\.|$)|$)/.exec(path) ?? /^(faults|thresholds)\.[^.]+/.exec(path) ?? [];
  let position: Position | undefined = list === undefined ? PLAN_POSITION : PLAN_POSITION.under?.[list];
  const steps = path.slice(start.length).replaceAll(/[^.]+/g, (step) => {
    const key = lookUp(position?.keys, step) ?? step;
    position = lookUp(position?.under, key);
    return key;
  });
  return { path: start + steps, position: position ?? {} };
}

/** Learns of a key that was renamed. `path` ends in the standard key, which the map may have had too. */
type OnRenamed = (path: Path, oldKey: string, hasBoth: boolean) => void;

/** `value` in the standard spellings. It is not modified, and the parts without an old spelling are not copied. */
export function inStandardSpelling<Value>(value: Value, position: Position, onRenamed?: OnRenamed): Value {
  const path: PropertyKey[] = [];
  const visit = (node: unknown, at: Position): unknown => {
    if (typeof node === "string") return at.text?.(node) ?? lookUp(at.values, node) ?? node;
    if (Array.isArray(node)) return withItems(node, (item, i) => visitUnder(i, item, at));
    if (!isMap(node)) return node;
    const { keys, under } = at.choose?.(node) ?? at;
    const standardKey = (written: string): string => {
      const key = lookUp(keys, written) ?? written;
      if (key !== written) onRenamed?.([...path, key], written, Object.hasOwn(node, key));
      return key;
    };
    return withFields(node, standardKey, (field, _, key) => visitUnder(key, field, lookUp(under, key)));
  };
  const visitUnder = (step: PropertyKey, node: unknown, at: Position | undefined): unknown => {
    if (at === undefined) return node;
    path.push(step);
    const standard = visit(node, at);
    path.pop();
    return standard;
  };
  return visit(value, position) as Value;
}

/** A copy of `value` with the old keys and values, in unchanged order. */
export function inOldSpelling(value: unknown, position: Position | undefined): unknown {
  if (position === undefined) return value;
  if (typeof value === "string") return oldWord(position.values, value);
  if (Array.isArray(value)) return value.map((item) => inOldSpelling(item, position));
  if (!isMap(value)) return value;
  const { keys, under } = position.choose?.(value) ?? position;
  return Object.fromEntries(
    Object.entries(value).map(([key, field]) => [oldWord(keys, key), inOldSpelling(field, lookUp(under, key))]),
  );
}

export function withStandardMeasures(text: string): string {
  if (!ANY_OLD_MEASURE.test(text)) return text;
  return Object.entries(MEASURES).reduce((result, [old, standard]) => replaceMeasure(result, old, standard), text);
}

/**
 * The forms in which an earlier release may have hashed this JSON, starting with itself. It hashed the names of metrics
 * and plans as the user had written them, so each may have had either spelling.
 */
export function hashedForms(json: string): readonly string[] {
  const reversals = [
    ...Object.entries(MEASURES).map(
      ([old, standard]) =>
        (text: string) =>
          replaceMeasure(text, standard, old),
    ),
    (text: string) => text.replaceAll(`"name":"${OLD_PLAN.standard}"`, `"name":"${OLD_PLAN.name}"`),
  ];
  const forms = new Set([json]);
  for (const reverse of reversals) for (const form of [...forms]) forms.add(reverse(form));
  return [...forms];
}

/** Replaces the last part of each SUBJECT.INTERVAL.MEASURE in `text`, if it is `measure`. */
function replaceMeasure(text: string, measure: string, replacement: string): string {
  // Words are split first, because a pattern for a whole name would take quadratic time.
  const ending = new RegExp(`(?<=\\.[^.]+\\.)${RegExp.escape(measure)}(?=(?:\\+[\\d.]+%)?[.,:;)']*$)`);
  return text.replaceAll(/[^\s"<>]+/g, (word) => word.replace(ending, replacement));
}

function oldWord(words: Words = {}, standard: string): string {
  return Object.keys(words).find((old) => words[old] === standard) ?? standard;
}

function lookUp<Value>(map: Readonly<Record<string, Value>> | undefined, key: string): Value | undefined {
  return map !== undefined && Object.hasOwn(map, key) ? map[key] : undefined;
}

/** A YAML set or timestamp is an object too, but no map. */
function isMap(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
