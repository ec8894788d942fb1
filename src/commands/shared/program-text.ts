/** Builds shell command lines that users can paste to run faultline again. */

import { existsSync, realpathSync } from "node:fs";
import { basename, delimiter, join, relative } from "node:path";
import { shellLine } from "../../base/shell-word.ts";
import { programIn } from "../../harness/host/exec.ts";
import { NPX_FAULTLINE } from "../../harness/model/npx.ts";

const NAME = "faultline";
const PACKAGE_PROGRAMS = join("node_modules", ".bin");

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

/** Returns a shell-quoted command line that invokes faultline with the arguments `words`. */
export function commandText(words: readonly string[]): string {
  return shellLine(programText(), words);
}
