import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { nearest } from "../../base/nearest.ts";
import { PACKAGE_FOLDER } from "../host/package.ts";
import { readPlanText } from "./text.ts";

const FOLDER: string = join(PACKAGE_FOLDER, "workloads");
const EXTENSION = /\.(ya?ml|json)$/i;

/** A plan that comes with the package. */
export interface ShippedPlan {
  /** What `faultline run` takes: "quickstart", "bugs/etcd-15247". */
  readonly name: string;
  /** One sentence. */
  readonly description: string;
}

export function shippedPlans(): readonly ShippedPlan[] {
  return shipped(false);
}

/** What `faultline suite` takes by name. */
export function shippedSuites(): readonly ShippedPlan[] {
  return shipped(true);
}

/** Plans and suites lie together; a suite has a budget. */
function shipped(suites: boolean): readonly ShippedPlan[] {
  return readdirSync(FOLDER, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".yaml"))
    .flatMap((file) => {
      const { value } = readPlanText(readFileSync(join(FOLDER, file), "utf8"), file);
      const { description = "", budget } = value as { readonly description?: string; readonly budget?: string };
      const name = file.replaceAll("\\", "/").replace(EXTENSION, "");
      return (budget !== undefined) === suites ? [{ name, description }] : [];
    })
    .sort((a, b) => a.name.split("/").length - b.name.split("/").length || (a.name < b.name ? -1 : 1));
}

/** Where the plan or suite of that name lies; null when none has it. */
export function shippedFile(name: string): string | null {
  const file = join(FOLDER, `${name}.yaml`);
  return /^[\w-]+(\/[\w-]+)*$/.test(name) && existsSync(file) ? file : null;
}

/** A line for each plan. */
export function planLines(plans: readonly ShippedPlan[]): string {
  const width = Math.max(...plans.map(({ name }) => name.length));
  return plans.map(({ name, description }) => `  ${name.padEnd(width)}  ${description}`).join("\n");
}

/** For somebody who named no plan (""), or one that is not there: which there are, and what they may have meant. */
export function noSuchPlan(argument: string): string {
  const others = "A plan is a YAML file, the folder of a run, or one of these:";
  return noSuch(argument, "run", "plan", shippedPlans(), others);
}

/** The same for suites. */
export function noSuchSuite(argument: string): string {
  return noSuch(argument, "suite", "suite", shippedSuites(), "A suite is a YAML file, or one of these:");
}

function noSuch(argument: string, command: string, what: string, all: readonly ShippedPlan[], others: string): string {
  const meant = argument === "" ? null : nearestOf(argument, all);
  const said = argument === "" ? `faultline ${command}: name a ${what}` : `${argument}: there is no such ${what}`;
  return [meant === null ? said : `${said}; did you mean ${meant}?`, others, planLines(all)].join("\n");
}

/** A file that lies where somebody looked for it, or a plan that ships, whatever folder and extension were written before and after it. */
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
