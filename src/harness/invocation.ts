/**
 * Builds every faultline command line that is printed or stored. A command starts faultline as the user did, and has
 * the consent that the user gave to this process, and no more. Nothing here takes consent from a stored file.
 */

import { looseWords, shellLine, shellWord, shellWords } from "../base/shell-word.ts";

/** How the user started faultline. It is plain data, for threads and pods, and an absent field allows nothing. */
export interface Invocation {
  /** The shell text that starts faultline, such as "node dist/src/main.js". */
  readonly program: string;
  /** The files of `--plugin`. */
  readonly plugins?: readonly string[] | undefined;
  /** Whether the user gave `--trust`. */
  readonly trust?: boolean | undefined;
  /**
   * Only for commands about a plan that this process has run: the options that allow what the user named on the command
   * line, but what `run` and `shrink` will find in a file. See `afterRunning`.
   */
  readonly ownPlan?: readonly string[] | undefined;
}

/** For a caller that knows neither how faultline was started, nor of any consent. */
export const BY_NAME: Invocation = { program: "faultline" };

const TRUST = "--trust";
const PLUGIN = "--plugin";

type Consent = "plugins" | "trust" | "ownPlan";

/** The consent that each command takes. One that is not listed gets none. */
const CONSENT_TAKEN: ReadonlyMap<string, readonly Consent[]> = new Map([
  ["run", ["plugins", "trust", "ownPlan"]],
  ["shrink", ["plugins", "trust", "ownPlan"]],
  ["hunt", ["plugins", "trust"]],
  ["bisect", ["plugins", "trust"]],
  ["pack", ["trust"]],
]);

/** The commands whose lines runs and suites store. */
const STORED = /(?:^| )((?:run|up|compare|hunt|conformance|bisect|sim) .*)$/s;

/** Arguments without consent, and without anything that a shell would interpret. */
const HARMLESS = /^(?!.*--(?:trust|plugin))(?: (?:[\w.,/:@%+=-]+|'[^'\n]*'))+$/s;

/**
 * The shell command for `words`, which begin with the name of a command, followed by the consent that it takes. If
 * `words` have the user's own options already, pass only the `program`.
 */
export function commandText(invocation: Invocation, words: readonly string[]): string {
  const { program, plugins = [], trust = false, ownPlan = [] } = invocation;
  const given = { plugins: pluginOptions(plugins), trust: trust ? [TRUST] : [], ownPlan: trust ? [] : ownPlan };
  const taken = CONSENT_TAKEN.get(words[0] ?? "") ?? [];
  return shellLine(program, [...words, ...taken.flatMap((consent) => given[consent])]);
}

export function pluginOptions(files: readonly string[]): readonly string[] {
  return files.flatMap((file) => [PLUGIN, file]);
}

/** A command of `commandText` with more arguments. */
export function extendedCommand(command: string, more: readonly string[]): string {
  return shellLine(command, more);
}

/** A command of `commandText` with other words. If its program is no list of words, `edit` can only add some. */
export function editedCommand(command: string, edit: (words: readonly string[]) => readonly string[]): string {
  const words = shellWords(command);
  return words === null ? shellLine(command, edit([])) : edit(words).map(shellWord).join(" ");
}

/** The arguments of a stored command, as a record that starts no program if it is pasted. */
export function recordedArguments(stored: string): string {
  return argumentsIn(stored).map(shellWord).join(" ");
}

/**
 * A stored command as this user may be shown it: with their program, and with only that part of its `--trust` and
 * `--plugin` which they have given too. The author of the file may have written any text for a shell.
 */
export function restatedCommand(stored: string, { program, plugins = [], trust = false }: Invocation): string {
  // A long history has a million commands, and nearly all of them stay as they are.
  if (stored.startsWith(`${program} `) && HARMLESS.test(stored.slice(program.length))) return stored;
  const words = argumentsIn(stored, program);
  const isOtherPlugin = (i: number): boolean => words[i] === PLUGIN && !plugins.includes(words[i + 1] ?? "");
  const kept = words.filter(
    (word, i) =>
      (trust || word !== TRUST) && !word.startsWith(`${PLUGIN}=`) && !isOtherPlugin(i) && !isOtherPlugin(i - 1),
  );
  return stored === "" ? "" : commandText({ program }, kept);
}

/** What follows the program, which may be any text of a shell unless it is the `known` one. */
function argumentsIn(stored: string, known?: string): readonly string[] {
  if (known !== undefined && stored.startsWith(`${known} `)) return looseWords(stored.slice(known.length));
  const [, fromCommand] = STORED.exec(stored) ?? [];
  return fromCommand === undefined ? looseWords(stored).slice(1) : looseWords(fromCommand);
}
