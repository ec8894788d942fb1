/** Finds and lists the plans and suites that ship in the package's workloads/ folder. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { nearest } from "../../base/nearest.ts";
import { PACKAGE_FOLDER } from "../host/package.ts";
import { OLD_PLAN } from "../model/old-spellings.ts";
import { plansIn, STARTER_GROUP } from "./shipped-groups.ts";
import { readPlanText } from "./text.ts";

const FOLDER: string = join(PACKAGE_FOLDER, "workloads");
const EXTENSION = /\.(ya?ml|json)$/i;

/** A plan that comes with the package. */
interface ShippedPlan {
  /** The name that `faultline run` takes, such as "quickstart" or "bugs/etcd-15247". */
  readonly name: string;
  readonly description: string;
}

/** Kept, because listing the plans parses each of them. */
let listedPlans: readonly ShippedPlan[] | undefined;

export function shippedPlans(): readonly ShippedPlan[] {
  listedPlans ??= shipped(false);
  return listedPlans;
}

export function shippedSuites(): readonly ShippedPlan[] {
  return shipped(true);
}

/** Lists the shipped plans, or the shipped suites. They share one folder; a suite is recognized by its `budget`. */
function shipped(suites: boolean): readonly ShippedPlan[] {
  // An image that was built on macOS may have a file "._NAME" of attributes beside each plan.
  return readdirSync(FOLDER, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".yaml") && dirname(file) !== "targets" && !basename(file).startsWith("._"))
    .flatMap((file) => {
      const { value } = readPlanText(readFileSync(join(FOLDER, file), "utf8"), file);
      const { description = "", budget } = value as { readonly description?: string; readonly budget?: string };
      const name = file.replaceAll("\\", "/").replace(EXTENSION, "");
      return (budget !== undefined) === suites ? [{ name, description }] : [];
    })
    .sort((a, b) => Number(a.name.includes("/")) - Number(b.name.includes("/")) || (a.name < b.name ? -1 : 1));
}

/**
 * Resolves a path of a plan that is in `folder`. One that starts with {shipped} is in the package's workloads/ folder
 * instead, so that a copy of a shipped plan still finds the program that it names.
 */
export function resolveInPlan(folder: string, path: string): string {
  const [, inPackage] = /^\{shipped\}((?:\/.*)?)$/s.exec(path) ?? [];
  return inPackage === undefined ? resolve(folder, path) : resolve(FOLDER, `.${inPackage}`);
}

/** Writes a path in the package's workloads/ folder so that it holds in every installation. Null for any other path. */
export function asShipped(path: string): string | null {
  const isInside = isAbsolute(path) && `${resolve(path)}/`.startsWith(`${FOLDER}/`);
  return isInside ? `{shipped}${resolve(path).slice(FOLDER.length)}` : null;
}

/** The path of the shipped plan or suite with this name, or null if there is none. */
export function shippedFile(name: string): string | null {
  const file = join(FOLDER, `${name}.yaml`);
  return /^[\w-]+(\/[\w-]+)*$/.test(name) && existsSync(file) ? file : null;
}

/** The present name of the shipped plan that a suite file names by its old name or path; null for any other plan. */
export function renamedPlan(argument: string): string | null {
  const { name, standard } = OLD_PLAN;
  return argument === name || resolve(argument) === join(FOLDER, `${name}.yaml`) ? standard : null;
}

/** Formats the plans as aligned lines of name and description. */
export function planLines(plans: readonly ShippedPlan[]): string {
  const width = Math.max(...plans.map(({ name }) => name.length));
  return plans.map(({ name, description }) => `  ${name.padEnd(width)}  ${description}`).join("\n");
}

/** The error text for a plan argument that is not found. A missing one ("") gets the plans to start with. */
export function noSuchPlan(argument: string): string {
  const plans = shippedPlans();
  const forms = "A plan is a YAML file, the folder of a run, or a name that `faultline plans` lists.";
  const starters = `Start with one of these:\n${planLines(plansIn(STARTER_GROUP, plans))}`;
  return noSuch(argument, "run", "plan", plans, argument === "" ? `${forms}\n${starters}` : forms);
}

/** Like `noSuchPlan`, for suites, which are few enough to list. */
export function noSuchSuite(argument: string): string {
  const suites = shippedSuites();
  return noSuch(argument, "suite", "suite", suites, `A suite is a YAML file, or one of these:\n${planLines(suites)}`);
}

/** `others` says what would be valid, and is left out if there is a suggestion. */
function noSuch(argument: string, command: string, what: string, all: readonly ShippedPlan[], others: string): string {
  if (argument === "") return `faultline ${command}: missing argument: a ${what}\n${others}`;
  const meant = nearestOf(argument, all);
  return `${argument}: no such ${what}${meant === null ? `\n${others}` : `; did you mean ${meant}?`}`;
}

/** Suggests a similarly named file in the argument's folder, or else a shipped plan, ignoring folder and extension. */
function nearestOf(argument: string, plans: readonly ShippedPlan[]): string | null {
  const folder = dirname(argument);
  const files = existsSync(folder) ? readdirSync(folder).filter((file) => EXTENSION.test(file)) : [];
  const file = nearest(basename(argument), files);
  if (file !== null) return join(folder, file);
  const stem = basename(argument).replace(EXTENSION, "");
  const name = nearest(
    stem,
    plans.map((plan) => basename(plan.name)),
  );
  return plans.find((plan) => basename(plan.name) === name)?.name ?? null;
}
