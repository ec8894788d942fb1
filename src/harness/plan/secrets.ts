/** The secrets of plans: those in `--set`, a plan's text without them, and the refusal to run that text. */
import { isDeepStrictEqual } from "node:util";
import { parseDocument } from "yaml";
import type { App } from "../apps/model/app.ts";
import type { Plan } from "../model/plan.ts";
import { REDACTED, secretOf, secretsIn } from "../secrets/find.ts";
import { redact, redactInput, withholdRefused, withholdSetting } from "../secrets/known.ts";
import { isOrdinary } from "../secrets/withheld.ts";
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
 * A plan's YAML without its secrets and withheld values, and a line for each value that its recipient must supply. Such
 * a variable of an application moves to `passEnv`, so that the plan runs unchanged once the variable is set. One that
 * has a placeholder or is an ordinary word stays in `env` for `withSuppliedVariables`, because `passEnv` would neither
 * expand the placeholder nor spare the word in other sentences.
 */
export function sharedPlan(text: string): { readonly text: string; readonly supply: readonly string[] } {
  const document = parseDocument(text);
  const original: Plan = document.toJS();
  const redacted = redactInput(original);
  const apps = appsOf(redacted)?.map((app, i) => {
    const { env = {}, passEnv = [] } = app;
    const stays = (name: string, value = ""): boolean =>
      PLACEHOLDER.test(value) || (isOrdinary(value) && secretOf(name, value) === null && !passEnv.includes(name));
    const moved = withheldVariables(app).filter((name) => !stays(name, original.apps?.[i]?.env[name]));
    if (moved.length === 0 || app.command === undefined) return app;
    const kept = Object.entries(env).filter(([name]) => !moved.includes(name));
    return { ...app, env: Object.fromEntries(kept), passEnv: [...new Set([...passEnv, ...moved])] };
  });
  const shared = { ...redacted, ...(apps && { apps }) };
  for (const [key, value] of Object.entries(shared))
    if (!isDeepStrictEqual(value, original[key]))
      document.set(key, document.createNode(value, { aliasDuplicateObjects: false }));
  document.commentBefore = redact(document.commentBefore);
  const variables = new Set(apps?.flatMap((app) => [...(app.passEnv ?? []), ...withheldVariables(app)]));
  const supply = [
    ...[...variables].map((name) => `the variable ${name}`),
    ...redactedSettings(
      withSuppliedVariables(shared, Object.fromEntries([...variables].map((name) => [name, ""]))),
    ).map((path) => `the value of ${path}`),
  ];
  return { text: document.toString({ lineWidth: 0 }), supply };
}

/** Takes each variable of an application that was withheld from `environment`, if that has it. */
export function withSuppliedVariables(plan: Plan, environment: NodeJS.ProcessEnv): Plan {
  const apps = appsOf(plan)?.map((app) => {
    const supplied = withheldVariables(app).filter((name) => typeof environment[name] === "string");
    return {
      ...app,
      env: { ...app.env, ...Object.fromEntries(supplied.map((name) => [name, environment[name] as string])) },
    };
  });
  return apps === undefined ? plan : { ...plan, apps };
}

/** In the text of a run up to 0.10.0, `apps` may instead be the settings of a plugin's workload. */
function appsOf({ apps }: Plan): Plan["apps"] {
  return Array.isArray(apps) ? apps : undefined;
}

function withheldVariables({ env = {} }: Partial<App>): readonly string[] {
  return Object.keys(env).filter((name) => env[name] === REDACTED);
}

/** Throws `PlanError` if the plan still has a marker in place of a secret. `source` names the plan in the message. */
export function refuseRedacted(plan: Plan, source: string): void {
  const variables = new Set(plan.apps?.flatMap(withheldVariables));
  if (variables.size > 0)
    throw new PlanError(
      `${source} lacks a withheld value: set ${[...variables].join(", ")} in faultline's environment`,
    );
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
