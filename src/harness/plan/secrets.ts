/** The secrets of plans: those in `--set`, a plan's text without them, and the refusal to run that text. */
import { isDeepStrictEqual } from "node:util";
import { parseDocument } from "yaml";
import type { Plan } from "../model/plan.ts";
import { REDACTED, secretsIn } from "../secrets/find.ts";
import { redact, withholdRefused, withholdSetting } from "../secrets/known.ts";
import { PlanError } from "./error.ts";
import { splitSetting } from "./settings.ts";
import { readPlanText } from "./text.ts";

type Path = readonly string[];

/** Matches what may be a placeholder, which a shell's `${name}` is not. */
const PLACEHOLDER = /(?<!\$)\{[a-z][\w.-]*\}/;

/** The secrets in a value of `--set`, which an error may quote even if it never becomes part of a plan. */
export function secretsInSetting(text: string): readonly string[] {
  const { path = "", value = text } = splitSetting(text) ?? {};
  try {
    const parsed = readPlanText(value, "--set", "value").value;
    // YAML may take a part of a password for a comment, and the command line still has it.
    const isPlain = !/^["'[{]/.test(value);
    return [...secretsIn(parsed, path), ...(isPlain ? secretsIn(value, path) : [])];
  } catch (error) {
    if (!(error instanceof PlanError)) throw error;
    return [...secretsIn(value, path)];
  }
}

/** Withholds the values of `--set` that the allow-list does not cover, once their plan is known to `redact`. */
export function withholdSettings(texts: readonly string[]): void {
  for (const { path, value } of texts.flatMap((text) => splitSetting(text) ?? [])) withholdSetting(path, value);
}

/** Withholds what the error about a plan's text quotes of it, and of the values of `--set`. */
export function withholdInError({ message }: Error, written: unknown, texts: readonly string[]): void {
  withholdRefused(
    written,
    texts.flatMap((text) => splitSetting(text) ?? []),
    message,
  );
}

/**
 * A plan's YAML without its secrets and withheld values, and a line for each value that its recipient must supply. Such a
 * variable of an application moves to `passEnv`, so that the plan runs unchanged once the variable is set. One with a
 * placeholder stays in `env`, because only there is that expanded.
 */
export function sharedPlan(text: string): { readonly text: string; readonly supply: readonly string[] } {
  const document = parseDocument(text);
  const original: Plan = document.toJS();
  const redacted = redact(original);
  const apps = redacted.apps?.map((app, i) => {
    const { env = {}, passEnv = [] } = app;
    const hasPlaceholder = (name: string): boolean => PLACEHOLDER.test(original.apps?.[i]?.env[name] ?? "");
    const moved = Object.keys(env).filter((name) => env[name] === REDACTED && !hasPlaceholder(name));
    if (moved.length === 0 || app.command === undefined) return app;
    const kept = Object.entries(env).filter(([name]) => !moved.includes(name));
    return { ...app, env: Object.fromEntries(kept), passEnv: [...new Set([...passEnv, ...moved])] };
  });
  const shared = { ...redacted, apps };
  for (const [key, value] of Object.entries(shared))
    if (!isDeepStrictEqual(value, original[key]))
      document.set(key, document.createNode(value, { aliasDuplicateObjects: false }));
  document.commentBefore = redact(document.commentBefore);
  const variables = new Set(apps?.flatMap(({ passEnv = [] }) => passEnv));
  const supply = [
    ...[...variables].map((name) => `the variable ${name}`),
    ...redactedSettings(shared).map((path) => `the value of ${path}`),
  ];
  return { text: document.toString({ lineWidth: 0 }), supply };
}

/** Throws `PlanError` if the plan still has a marker in place of a secret. `source` names the plan in the message. */
export function refuseRedacted(plan: Plan, source: string): void {
  const paths = redactedSettings(plan);
  if (paths.length === 0) return;
  throw new PlanError(
    `${source} lacks a withheld value: replace ${REDACTED} in ${paths.join(", ")}, in the file or with --set`,
  );
}

/** The paths, as `--set` takes them, of the settings that have a marker. */
function redactedSettings(value: unknown, path: Path = []): readonly string[] {
  if (path[0] === "description") return [];
  if (typeof value === "string") return value.includes(REDACTED) ? [path.join(".")] : [];
  return Object.entries(value ?? {}).flatMap(([key, field]) => redactedSettings(field, [...path, key]));
}
