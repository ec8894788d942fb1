/** Reads the CI recipes that the manual ships as files to copy, and finds the command lines of a recipe. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { parse } from "yaml";
import type { Block, Example } from "./markdown.ts";

const FOLDER = "docs/recipes";

interface Job {
  readonly steps?: readonly { readonly uses?: string; readonly with?: { readonly args?: string } }[];
}

export function recipeFiles(): readonly string[] {
  return readdirSync(FOLDER).map((name) => join(FOLDER, name));
}

export function readRecipe(name: string): string {
  return readFileSync(join(FOLDER, name), "utf8");
}

/** Each recipe as a code block, so that the tests of the manual's examples apply to it. */
export function recipeBlocks(): readonly Block[] {
  return recipeFiles().map((file) => ({
    place: file,
    language: file.endsWith("Jenkinsfile") ? "groovy" : "yml",
    text: readFileSync(file, "utf8"),
  }));
}

/** The calls of faultline in a recipe: by the path of its installed program, or through the GitHub action. */
export function recipeCommands({ place, language, text }: Block): readonly Example[] {
  const installed = text.match(/(?<=node_modules\/\.bin\/)faultline [^'\n]+/g) ?? [];
  const jobs: Job[] = /^ya?ml$/.test(language) && /^jobs:/m.test(text) ? Object.values(parse(text).jobs) : [];
  const throughAction = jobs
    .flatMap(({ steps = [] }) => steps)
    .filter(({ uses }) => uses?.includes("/actions/faultline"))
    // faultline itself has written a command that comes from an earlier step.
    .filter((step) => !step.with?.args?.startsWith("${{ steps."))
    .map((step) => `faultline ${step.with?.args?.replaceAll(/\$\{\{.*?\}\}/g, "VALUE")}`);
  return [...installed, ...throughAction].map((command) => ({ place, text: command }));
}

/** Evaluates an expression of a workflow. The operators that the recipes use mean the same in JavaScript. */
export function evaluateExpression(expression: string, context: object) {
  const script = expression.replace(/^\$\{\{(.*)\}\}$/, "$1").replaceAll(".exit-code", '["exit-code"]');
  return runInNewContext(script, { cancelled: () => false, ...context });
}
