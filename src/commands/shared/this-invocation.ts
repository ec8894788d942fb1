/** How the user started this process, and what they consented to, for the commands that it prints. */

import { existsSync, realpathSync } from "node:fs";
import { basename, delimiter, join, relative } from "node:path";
import { shellLine } from "../../base/shell-word.ts";
import { programIn } from "../../harness/host/exec.ts";
import { BY_NAME, type Invocation } from "../../harness/invocation.ts";
import type { PluginOptions } from "./plugin-options.ts";

const NAME = BY_NAME.program;
/** Commands travel in reports. Without the option, npx would fetch the registry's package of this name elsewhere. */
const NPX_FAULTLINE = "npx --no-install faultline";
const PACKAGE_PROGRAMS = join("node_modules", ".bin");

let consent: Omit<Invocation, "program"> = {};

/** Records the consent among the options of the command that is about to run. */
export function recordConsent({ plugin, trust }: PluginOptions): void {
  consent = { plugins: plugin, trust };
}

export function thisInvocation(): Invocation {
  return { ...consent, program: programText() };
}

/**
 * Returns how the user invoked faultline: by its name or through npx if that starts this same installation from
 * their shell, and otherwise a path, as in "node dist/src/main.js". FAULTLINE_PROGRAM overrides it, for what a process
 * cannot see: a shell's alias, or in a pod of a fan-out the command on the user's machine.
 */
export function programText(
  script: string = process.argv[1] ?? "",
  environment: NodeJS.ProcessEnv = process.env,
): string {
  const { FAULTLINE_PROGRAM: stated = "" } = environment;
  if (stated !== "") return stated;
  if (basename(script) === NAME && existsSync(script)) {
    const isThis = (path: string | null): boolean =>
      path !== null && existsSync(path) && realpathSync(path) === realpathSync(script);
    if (programsOfNpx(environment).some(isThis)) return NPX_FAULTLINE;
    if (isThis(programIn(pathOfShell(environment), NAME))) return NAME;
  }
  return shellLine("node", [relative(".", script)]);
}

/** Under npx, the files that it runs without a download: the project's dependency, or the program of a clone. */
function programsOfNpx({
  npm_command: command,
  npm_config_local_prefix: project,
}: NodeJS.ProcessEnv): readonly string[] {
  if (command !== "exec" || project === undefined) return [];
  return [join(project, PACKAGE_PROGRAMS, NAME), join(project, "dist", "src", "main.js")];
}

/** The folders of the PATH, without those that a package manager adds for the duration of a script. */
function pathOfShell({ PATH = "", npm_config_user_agent: packageManager }: NodeJS.ProcessEnv): readonly string[] {
  return PATH.split(delimiter).filter((folder) => packageManager === undefined || !folder.endsWith(PACKAGE_PROGRAMS));
}
