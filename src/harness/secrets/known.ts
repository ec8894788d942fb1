/**
 * The secrets and withheld values that this process has come across. Whatever reads settings adds theirs, and whatever
 * writes an output for sharing calls `redact`. They belong to the process, because a series or an error can quote any
 * plan that it loaded.
 */
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import { type App, instanceNames } from "../apps/model/app.ts";
import type { AppRecord } from "../apps/model/checks.ts";
import { inheritedBy } from "../apps/model/environment.ts";
import type { Cell } from "../model/capacity.ts";
import type { Plan } from "../model/plan.ts";
import type { WithheldPart } from "./allow-list.ts";
import { FileValues, type PrintedValue } from "./file-values.ts";
import { REDACTED, secretsIn } from "./find.ts";
import { Matcher } from "./matcher.ts";
import { Redactor } from "./redactor.ts";
import { type FileSetting, settingsInFilesOf } from "./setting-files.ts";
import { DISTINCT_MIN_LENGTH, type Span } from "./spans.ts";
import { StoredValues } from "./stored-values.ts";
import { isFileIn, screenedValuesIn, screenedValuesOfSetting } from "./supplied.ts";
import { isOrdinary, isPhrase, piecesOf } from "./withheld.ts";

/** A finding may quote an application's line if it has this much of a value, after the same text as in that line. */
const QUOTED_MIN_LENGTH = 4;

/** The rest of a key after its prefix. */
const PLAIN_KEY = /^([a-z]{1,12}(\/[a-z]{1,12}){0,3}\/?)?$/;
/** The same after a prefix such as "app/", with which a password does not start by chance. */
const NUMBERED_KEY = /^(([a-z]{1,12}\d{0,4}|\d{1,6})([-_./:]|$)){0,6}$/;

const PUBLIC_SETTINGS = "publicSettings";
const PUBLIC_SETTINGS_ADVICE = `If the application's \`env\`, arguments and configuration files hold no secret, give it \`${PUBLIC_SETTINGS}: true\` to see their values.`;

const known = new Redactor();
const fileValues = new FileValues();
/** Whether a plan has had an application whose settings are withheld. */
let hasPrivateSettings = false;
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
  hasPrivateSettings ||= (plan.apps ?? []).some(({ command, publicSettings }) => command && !publicSettings);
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
  const { apps = [], faults } = plan;
  const { isName, published } = namesIn(plan);
  for (const screened of screenedValuesIn({ apps, faults }, [], isName)) known.withheld.add(screened, published);
}

interface Names {
  /** Whether a word at this place of the plan is a name, a key or a file that reports and packs show anyway. */
  isName(word: string, path: readonly string[]): boolean;
  /** A text that has those names. */
  readonly published: string;
}

function namesIn(plan: Plan): Names {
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
  return { isName, published: JSON.stringify([names, prefixes, keys.prefix, target, places]) };
}

/**
 * Returns a function that reads the files of one of the plan's applications, so that their values are withheld if it
 * prints them. Call that only with the user's consent. Its argument stands for `{data}`, and it throws `RangeError` if
 * there are too many values.
 */
export function fileWithholder(app: App, plan: Plan, environment: NodeJS.ProcessEnv): (dataDir?: string) => void {
  const { isName } = namesIn(plan);
  const place = ["apps", String(plan.apps?.findIndex(({ name }) => name === app.name)), "env"];
  const shown = new Set(textsIn(redactInput(plan)));
  const published = [...shown].join("\n");
  // The URL of a proxy or a mirror may have a token anywhere in it.
  const urls = Object.entries(inheritedBy(environment))
    .filter(([, value]) => /\b(https?|socks\w*):\/\/|:[^/]*@/.test(value))
    .map(([name, value]) => ({ name, value, isPrivate: true }));
  const isPublic = ({ isPrivate }: FileSetting): boolean => app.publicSettings === true && !isPrivate;
  const withheldOf = (setting: FileSetting): readonly string[] => {
    const { name, value } = setting;
    const isShown =
      shown.has(value) ||
      isPublic(setting) ||
      screenedValuesIn(value, place, isName).every(({ withheld }) => withheld.length === 0);
    return [...secretsIn(value, name), ...(isShown ? [] : [value])];
  };
  const seen = new Set<string>();
  return (dataDir) => {
    for (const setting of Iterator.concat(urls, settingsInFilesOf(app, dataDir))) {
      const key = `${app.name} ${setting.isPrivate} ${setting.name}\0${setting.value}`;
      if (seen.has(key)) continue;
      seen.add(key);
      // A public value must not count towards the limit, because `publicSettings` is the way out of it.
      if (isPublic(setting) && withheldOf(setting).length === 0) continue;
      fileValues.add(key, setting, { published, withheldOf });
    }
  };
}

/** Withholds what the records of applications quote of the values in their files, and returns it. */
export function withholdPrintedIn(records: readonly AppRecord[]): readonly PrintedValue[] {
  const found = fileValues.printedIn([...new Set(textsIn(records))]);
  const printed = [...new Map(found.map((one) => [JSON.stringify(one), one])).values()];
  withholdPrinted(printed);
  return printed;
}

/** Withholds values that `withholdPrintedIn` has returned, also in another process. */
export function withholdPrinted(printed: readonly PrintedValue[]): void {
  for (const { value, before } of printed) {
    if (before !== undefined) known.printed.addQuotation({ before, value, after: "" });
    else if (isOrdinary(value) || isPhrase(value)) known.printed.addWord(value);
    else known.printed.addDistinctive(value);
  }
}

/**
 * The advice for redacted evidence, which is a text or plain data, if it lacks a value that may be an application's
 * setting. Empty if it lacks none, or has the advice already.
 */
export function publicSettingsAdvice(evidence: unknown): readonly string[] {
  if (!hasPrivateSettings) return [];
  const texts = textsIn(evidence);
  const has = (part: string): boolean => texts.some((text) => text.includes(part));
  return has(REDACTED) && !has(PUBLIC_SETTINGS) ? [PUBLIC_SETTINGS_ADVICE] : [];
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
      const withheld = known.printed.wordSpansIn(value).length > 0 ? known.printed : known.withheld;
      if (stored.isDistinctive(part)) withheld.addDistinctive(part);
      // A word that is a whole line has no context of its own, so it takes the one in which findings quote a line.
      const isBare = before + after === "" && !`\n${texts}`.includes(`\n${part}`);
      for (const context of isBare ? ['"', ": "] : [before])
        withheld.addQuotation({ before: context, value: part, after: part === value ? after : "" });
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
  return new StoredValues(plan.apps ?? [], records, wordSpansIn, published);
}

function wordSpansIn(output: string): readonly Span[] {
  return [...known.withheld.wordSpansIn(output), ...known.printed.wordSpansIn(output)];
}

/**
 * A text or plain data without secrets, which shares the unchanged parts with `value`. Call it before rendering, and
 * never on the input of a check.
 */
export function redact<Value>(value: Value): Value {
  return known.data(value);
}

/** Like `redact`, for a plan or a file from which a run is repeated. It keeps the values of applications' files. */
export function redactInput<Value>(value: Value): Value {
  return known.data(value, true);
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

/** Like `redact`, for a program's output that an error quotes, also without long words and files' values. */
export function redactOutput(output: string): string {
  return known.textWithout(output, [...wordSpansIn(output), ...fileValues.spansIn(output)]);
}

/** The known secrets, and the pieces of them, that `text` contains. */
export function secretsQuotedIn(text: string): readonly string[] {
  return known.quotedIn(text);
}

/** The distinctive withheld values, and the pieces of them, that `text` contains. */
export function withheldQuotedIn(text: string): readonly string[] {
  return known.withheld.distinctiveSpansIn(text).map((span) => text.slice(...span));
}
