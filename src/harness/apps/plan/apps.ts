/** A plan's `apps`: their schema, their validation, and the consent that their commands need. */
import { isAbsolute } from "node:path";
import { z } from "zod";
import { isFileTarget, isIdle, MEMBERS_MAX, type Plan } from "../../model/plan.ts";
import {
  argument,
  commandLine,
  roleName,
  searchPath,
  stopSignal,
  userName,
  variableName,
  variables,
} from "../../plan/commands.ts";
import { PlanError } from "../../plan/error.ts";
import { resolveInPlan } from "../../plan/shipped.ts";
import type { ValidationError } from "../../plan/text.ts";
import { type App, RESTART_POLICIES } from "../model/app.ts";
import { appCheckFields } from "./checks.ts";

const APPS_MAX = 5;
const PASSED_VARIABLES_MAX = 100;
const FILES_MAX = 100;
export const NO_LOOP = "requires exactly one of `open` (a rate) and `closed` (a concurrency)";

const appFields = z.strictObject({
  name: roleName.describe("Names the application in faults, and its instances: NAME-n1, NAME-n2 and so on."),
  command: commandLine
    .describe("The program and its arguments, with placeholders. It must stay in the foreground. No shell is involved.")
    .optional(),
  prepare: commandLine.describe("A command that runs once for each instance, before its first start.").optional(),
  count: z.int().min(1).max(MEMBERS_MAX).default(1).describe("Number of instances."),
  dir: argument
    .min(1)
    .default(".")
    .describe(
      "The working directory, relative to the plan. `{shipped}` at its start is the folder of the built-in plans.",
    ),
  env: variables.describe("Variables for the commands, with placeholders."),
  passEnv: z
    .array(variableName)
    .max(PASSED_VARIABLES_MAX)
    .describe("Names of variables to pass on from faultline's environment. Their values are secrets.")
    .optional(),
  publicSettings: z
    .boolean()
    .describe(
      "Shows `env`, the arguments and the values of configuration files in reports and packs. Recognized secrets, `.env` files and `passEnv` stay withheld.",
    )
    .optional(),
  path: searchPath,
  user: userName.describe("The user that runs the commands if faultline runs as root.").optional(),
  image: argument.min(1).describe("The image that has the programs. Used only by the runtime `docker`.").optional(),
  restart: z
    .enum(RESTART_POLICIES)
    .default("always")
    .describe("Whether an instance that exits without a fault is started again, after one second."),
  stopSignal,
  tls: z
    .boolean()
    .default(false)
    .describe("Serves the instances' endpoints over TLS, with the CA bundle `{cacert}`. `clientTls` implies it."),
  files: z
    .array(argument.min(1).refine((path) => !isAbsolute(path), "must be relative to `dir`"))
    .max(FILES_MAX)
    .describe("Files and folders that `pack` includes beside those that the commands name.")
    .optional(),
  ...appCheckFields,
});

export const appsSchema: z.ZodType<readonly App[]> = z.array(appFields).min(1).max(APPS_MAX);

export function appErrors({ apps = [], phases, target }: Plan): readonly ValidationError[] {
  if (apps.length === 0)
    return phases.flatMap((phase, i) => (isIdle(phase) ? { path: ["phases", i], message: NO_LOOP } : []));
  const roles = isFileTarget(target) ? target.roles : [];
  return apps.flatMap((app, i) => {
    const errors: ValidationError[] = [];
    if ([...roles, ...apps.slice(0, i)].some(({ name }) => name === app.name))
      errors.push({ path: ["apps", i, "name"], message: `another application or a role is named "${app.name}"` });
    for (const key of [
      "prepare",
      "passEnv",
      "publicSettings",
      "image",
      "leads",
      "view",
      "exits",
      "verify",
      "probe",
      "ready",
      "files",
    ] as const)
      if (app.command === undefined && app[key] !== undefined)
        errors.push({ path: ["apps", i, key], message: "requires `command`" });
    if (app.probe !== undefined && app.leads === undefined && app.view === undefined)
      errors.push({ path: ["apps", i, "probe"], message: "requires `leads` or `view`, which read its output" });
    if (app.view?.writes?.deletes && (app.probe ?? app.view.delete ?? app.view.snapshot) === undefined)
      errors.push({
        path: ["apps", i, "view", "writes", "deletes"],
        message: "requires `view.delete`, `view.snapshot` or `probe`, or the view could never lose a key",
      });
    return errors;
  });
}

/** Makes the working directories absolute, so that the plan still runs from its run folder. */
export function withAppsIn(plan: Plan, folder: string): Plan {
  if (plan.apps === undefined) return plan;
  return { ...plan, apps: plan.apps.map((app) => ({ ...app, dir: resolveInPlan(folder, app.dir) })) };
}

/** Throws `PlanError` if the plan has an application that runs a command. `source` names the plan in the message. */
export function refuseUntrustedApps({ apps = [] }: Plan, source: string): void {
  const names = apps.flatMap(({ name, command }) => (command === undefined ? [] : name));
  if (names.length === 0) return;
  throw new PlanError(
    `${source} runs the commands of ${names.join(", ")} with your permissions; to allow it, add --trust`,
  );
}
