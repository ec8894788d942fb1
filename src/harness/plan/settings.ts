/** `--set PATH=VALUE`: edits a plan as written, so that the result is validated, and needs consent, like any plan. */
import { stringify } from "yaml";
import { suggestion } from "./advice.ts";
import { PlanError } from "./error.ts";
import { isFields, itemsOf, type JsonSchema, propertyOf } from "./json-schema.ts";
import { type PlanText, readPlanText } from "./text.ts";

type Path = readonly PropertyKey[];

const SETTINGS_MAX = 100;
/** As the last step of a path, it stands for a new item at the end of a list. */
const APPEND = "+";
/** A key starts with a letter or a digit, which also rules out `__proto__`. */
const SETTING = /^([^\s._=][^.=]*(?:\.[^._=][^.=]*)*)=(.*)$/s;

/** One setting, once its place in the plan is known. */
export interface AppliedSetting {
  /** "PATH=VALUE", as it was given. */
  readonly text: string;
  readonly path: Path;
  readonly source: PlanText["source"];
}

/** Splits "PATH=VALUE". Returns null if the text has another form. */
export function splitSetting(text: string): { readonly path: string; readonly value: string } | null {
  const [, path, value] = SETTING.exec(text) ?? [];
  return path === undefined || value === undefined ? null : { path, value };
}

/** Turns a map from paths to values, as a suite's entry and the library give it, into values of `--set`. */
export function settingTexts(values: Readonly<Record<string, unknown>> = {}): readonly string[] {
  const oneLine = { collectionStyle: "flow", blockQuote: false, lineWidth: 0 } as const;
  return Object.entries(values).map(([path, value]) => `${path}=${stringify(value ?? null, oneLine).trimEnd()}`);
}

/** Whether one of the settings has exactly this path. */
export function isSet(settings: readonly string[], path: string): boolean {
  return settings.some((text) => splitSetting(text)?.path === path);
}

/**
 * Applies the settings in order to a plan in plan syntax, without changing `plan`. A value is YAML, and null removes
 * the key or the item. `faultNames` gives the names of a plan's faults, including generated ones. Throws `PlanError`.
 */
export function applySettings(
  plan: unknown,
  settings: readonly string[],
  schema: JsonSchema,
  faultNames: (plan: unknown) => readonly string[] | null,
): { readonly value: unknown; readonly applied: readonly AppliedSetting[] } {
  if (settings.length > SETTINGS_MAX) throw new PlanError(`at most ${SETTINGS_MAX} settings can be overridden`);
  let value = plan;
  const applied = settings.map((text): AppliedSetting => {
    const refuse = (message: string): never => {
      throw new PlanError(`${text}: ${message}`);
    };
    const setting = splitSetting(text) ?? refuse("expected PATH=VALUE, such as flags.election-timeout=500");
    if (setting.value.trim() === "") refuse('expected a value; null restores the default, and "" is an empty string');
    // Plugins are loaded before the plan is parsed.
    if (setting.path.split(".")[0] === "plugins") refuse("load a plugin with --plugin");
    const written = readPlanText(setting.value, text, "value");
    const path: PropertyKey[] = [];
    const edit = (node: unknown, at: JsonSchema | undefined, steps: readonly string[]): unknown => {
      if (steps.length === 0) return written.value;
      const wantsList = at?.type === "array" && (isFields(node) || node == null);
      // Where a list is expected, a plan may give a single map instead.
      const list: unknown = wantsList ? [node ?? []].flat() : node;
      if (Array.isArray(list)) {
        const names = (path.join() === "faults" ? faultNames(value) : null) ?? list.map(nameOf);
        if (steps.join(".") === APPEND && !names.includes(APPEND)) {
          path.push(list.length);
          return [...list, written.value];
        }
        const [index, rest] = findItem(names, steps) ?? refuse(noSuchItem(path.join("."), steps[0] as string, names));
        path.push(index);
        const item = edit(list[index], itemsOf(at), rest);
        return item === null ? list.toSpliced(index, 1) : list.with(index, item);
      }
      const key = steps[0] as string;
      const [fields, own] = [isFields(node) ? node : {}, propertyOf(at, key)];
      const before = Object.hasOwn(fields, key) ? fields[key] : undefined;
      path.push(key);
      const field = edit(before, own, steps.slice(1));
      // An unknown key stays even if it is null, so that the schema reports it.
      if (field !== null || own === undefined) return field === undefined ? node : { ...fields, [key]: field };
      return before === undefined ? node : Object.fromEntries(Object.entries(fields).filter(([name]) => name !== key));
    };
    value = edit(value, schema, setting.path.split("."));
    return { text, path, source: written.source };
  });
  return { value, applied };
}

/** The last of the settings that decides the value at `path`, or that made the unknown key there. */
export function settingAt(applied: readonly AppliedSetting[], path: Path): AppliedSetting | undefined {
  return applied.findLast((one) => path.length > 0 && one.path.slice(0, path.length).every((s, i) => s === path[i]));
}

function nameOf(item: unknown): string | null {
  return isFields(item) && item["name"] != null ? String(item["name"]) : null;
}

/** The index of the item that the steps begin with, and the other steps. A name may contain dots. */
function findItem(names: readonly (string | null)[], steps: readonly string[]): [number, readonly string[]] | null {
  for (let length = steps.length; length > 0; length--) {
    const index = names.indexOf(steps.slice(0, length).join("."));
    if (index >= 0) return [index, steps.slice(length)];
  }
  const [first = "", ...rest] = steps;
  return /^\d+$/.test(first) && Number(first) < names.length ? [Number(first), rest] : null;
}

function noSuchItem(list: string, step: string, names: readonly (string | null)[]): string {
  if (names.length === 0) return `the plan has no ${list}; set the whole list, as in ${list}=[...]`;
  const words = names.map((name, index) => name ?? String(index));
  return `${list} has no item "${step}" (${words.join(", ")})${suggestion(step, words)}`;
}
