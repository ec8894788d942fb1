/**
 * The secrets and withheld values that this process has come across. Whatever reads settings adds theirs, and whatever
 * writes an output for sharing calls `redact`. They belong to the process, because a series or an error can quote any
 * plan that it loaded.
 */
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import { instanceNames } from "../apps/model/app.ts";
import type { AppRecord } from "../apps/model/checks.ts";
import type { Cell } from "../model/capacity.ts";
import type { Plan } from "../model/plan.ts";
import type { WithheldPart } from "./allow-list.ts";
import { REDACTED, secretsIn } from "./find.ts";
import { Matcher } from "./matcher.ts";
import { Redactor } from "./redactor.ts";
import { DISTINCT_MIN_LENGTH } from "./spans.ts";
import { StoredValues } from "./stored-values.ts";
import { isFileIn, screenedValuesIn, screenedValuesOfSetting } from "./supplied.ts";
import { piecesOf } from "./withheld.ts";

/** A finding may quote an application's line if it has this much of a value, after the same text as in that line. */
const QUOTED_MIN_LENGTH = 4;

/** The rest of a key after its prefix. */
const PLAIN_KEY = /^([a-z]{1,12}(\/[a-z]{1,12}){0,3}\/?)?$/;
/** The same after a prefix such as "app/", with which a password does not start by chance. */
const NUMBERED_KEY = /^(([a-z]{1,12}\d{0,4}|\d{1,6})([-_./:]|$)){0,6}$/;

const known = new Redactor();
const added = new Set<string>();

/** Throws `RangeError` as `Redactor.add` does. */
export function addSecrets(secrets: Iterable<string>): void {
  for (const secret of secrets) {
    known.add(secret);
    added.add(secret);
  }
}

/** All secrets so far, for another thread of this process. */
export function knownSecrets(): readonly string[] {
  return [...added];
}

/**
 * Adds the secrets that the plan holds or passes by name, those that its processes inherit, and its withheld values.
 */
export function addSecretsOfPlan(plan: Plan): void {
  withholdInPlan(plan);
  addSecrets(secretsIn(plan));
  addSecrets(
    (plan.apps ?? [])
      .flatMap(({ env, passEnv = [] }) => passEnv.map((name) => env[name] ?? process.env[name]))
      .filter((value) => typeof value === "string"),
  );
  // The user did not choose these variables for the run, and many are switches or folders, such as SKIP_TOKEN=1.
  const inherited = [...secretsIn(process.env)];
  addSecrets(
    inherited.filter((value) => value.length >= DISTINCT_MIN_LENGTH && !(isAbsolute(value) && existsSync(value))),
  );
}

function withholdInPlan(plan: Plan): void {
  const { apps = [], target, keys, phases, faults } = plan;
  const prefixes = apps.flatMap((app) => [app.keys ?? [], app.view?.prefix ?? []].flat());
  const names = [...apps.flatMap(instanceNames), ...[plan, ...apps, ...phases, ...faults].map(({ name }) => name)];
  const isKey = (word: string): boolean =>
    [keys.prefix, ...prefixes].some(
      (prefix) =>
        word.startsWith(prefix) && (/\w\W$/.test(prefix) ? NUMBERED_KEY : PLAIN_KEY).test(word.slice(prefix.length)),
    );
  const isName = (word: string, [list, index]: readonly string[]): boolean => {
    const app = list === "apps" ? apps[Number(index)] : undefined;
    return names.includes(word) || isKey(word) || (app !== undefined && isFileIn(app.dir, word));
  };
  const places = apps.map(({ dir, files, image, user }) => [dir, files, image, user]);
  const published = JSON.stringify([names, prefixes, keys.prefix, target, places]);
  for (const screened of screenedValuesIn({ apps, faults }, [], isName)) known.withheld.add(screened, published);
}

/** Withholds what the allow-list does not cover in a target file. `published` has the names that reports show. */
export function withholdIn(settings: unknown, published: string): void {
  for (const screened of screenedValuesIn(settings)) known.withheld.add(screened, published);
}

/** Withholds the value of `--set PATH=TEXT`, if need be. Add the plan first, so that the names of its files stay. */
export function withholdSetting(path: string, text: string): void {
  if (!known.withheld.allowsSetting(path, text))
    known.withheld.addQuotation({ before: `${path}=`, value: text, after: "" });
}

/**
 * Withholds what the error `message` quotes of a plan that is not valid, and of its settings. The other values are left
 * alone, because the plan may yet be loaded with other settings, and only then are the names of its files known.
 */
export function withholdRefused(
  written: unknown,
  settings: readonly { readonly path: string; readonly value: string }[],
  message: string,
): void {
  const screened = [...screenedValuesIn(written)];
  for (const { path, value } of settings) {
    if (!path.startsWith("app") || !message.includes(`${path}=`)) continue;
    // The path may be a misspelling of a variable's.
    const values = screenedValuesOfSetting(`apps.env.${path.split(".").at(-1)}`, value);
    screened.push(...values);
    if (values.some(({ withheld }) => withheld.length > 0))
      known.withheld.addQuotation({ before: `${path}=`, value, after: "" });
  }
  const isQuoted = ({ text }: WithheldPart): boolean => piecesOf(text).some((piece) => message.includes(piece));
  for (const one of screened) if (one.withheld.some(isQuoted)) known.withheld.add(one);
}

/** Withholds values that `withheldQuotedIn` has returned in another process. */
export function withholdQuoted(values: readonly string[]): void {
  for (const value of values) known.withheld.addDistinctive(value);
}

/**
 * Withholds what the texts of a verdict quote of the values that applications have stored, and of withheld words in
 * their output. The others are not kept, because a series may store millions.
 */
export function withholdStoredValues(plan: Plan, records: readonly AppRecord[], verdict: unknown): void {
  if (records.length === 0) return;
  const texts = collapsed([...new Set(textsIn(verdict))].join("\n"));
  const stored = storedValuesOf(plan, records);
  for (const { before, value, after } of stored.quotations()) {
    if (!texts.includes(collapsed(before + value.slice(0, QUOTED_MIN_LENGTH)))) continue;
    const whole = collapsed(value);
    // Many values may start alike, so only what a finding really has of one is kept: all of it, or its start.
    const quoted = texts.includes(whole)
      ? [value]
      : new Matcher([whole]).spansIn(texts).map((span) => texts.slice(...span));
    for (const part of quoted) {
      if (stored.isDistinctive(part)) known.withheld.addDistinctive(part);
      // A word that is a whole line has no context of its own, so it takes the one in which findings quote a line.
      const isBare = before + after === "" && !`\n${texts}`.includes(`\n${part}`);
      for (const context of isBare ? ['"', ": "] : [before])
        known.withheld.addQuotation({ before: context, value: part, after: part === value ? after : "" });
    }
  }
}

function textsIn(data: unknown): readonly string[] {
  if (typeof data === "string") return [data];
  return typeof data === "object" ? Object.values(data ?? {}).flatMap(textsIn) : [];
}

/** Headlines and reasons collapse the spaces of what they quote. */
function collapsed(text: string): string {
  return text.replace(/ +/g, " ");
}

/** An application's records without the values that it stored. They still need `redact`. */
export function withoutStoredValues(plan: Plan, records: readonly AppRecord[]): readonly AppRecord[] {
  return storedValuesOf(plan, records).sharedRecords((text, spans) => known.textWithout(text, spans));
}

function storedValuesOf(plan: Plan, records: readonly AppRecord[]): StoredValues {
  const published = textsIn(redact(plan)).join("\n");
  return new StoredValues(plan.apps ?? [], records, (text) => known.withheld.wordSpansIn(text), published);
}

/**
 * A text or plain data without secrets, which shares the unchanged parts with `value`. Call it before rendering, and
 * never on the input of a check.
 */
export function redact<Value>(value: Value): Value {
  return known.data(value);
}

/** The combinations of `--vary`, with a number for each withheld value of a setting, so that they can be told apart. */
export function numberWithheld(cells: readonly Cell[]): readonly Cell[] {
  const shown = ([path, value]: [string, Cell[string]]): [string, Cell[string]] => {
    if (redact({ [path]: value })[path] === value) return [path, value];
    const values = [...new Set(cells.map((cell) => cell[path]))];
    return [path, `${REDACTED} (${values.indexOf(value) + 1})`];
  };
  return cells.map((cell) => Object.fromEntries(Object.entries(cell).map(shown)));
}

/** Like `redact`, for a program's output that an error quotes, in which long withheld words are replaced too. */
export function redactOutput(output: string): string {
  return known.textWithout(output, known.withheld.wordSpansIn(output));
}

/** The known secrets, and the pieces of them, that `text` contains. */
export function secretsQuotedIn(text: string): readonly string[] {
  return known.quotedIn(text);
}

/** The distinctive withheld values, and the pieces of them, that `text` contains. */
export function withheldQuotedIn(text: string): readonly string[] {
  return known.withheld.distinctiveSpansIn(text).map((span) => text.slice(...span));
}
