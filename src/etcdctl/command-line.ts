/**
 * Parses a command line by the rules of Go's etcdctl (cobra and pflag): abbreviated commands, flags in any position,
 * and `--flag=false`. Commands are declared with commander, which also writes their help. Its own parser is not used,
 * because it reads `--no-password` as the negation of `--password`, and takes a command's flags only after its name.
 */
import type { Command, Option } from "commander";
import { parseBoolean } from "../base/boolean.ts";
import { CommandError, ExitCode } from "./errors.ts";
import { parseList } from "./list.ts";

/** The command that the words of a command line select. */
export interface Selection {
  readonly command: Command;
  /** The words without the command's name. */
  readonly rest: readonly string[];
  /** Whether the name was preceded by the `help` command. */
  readonly wantsHelp: boolean;
}

/** A flag's value: a boolean, a text, or the items of a list, which each repetition of the flag extends. */
export type FlagValue = boolean | string | readonly string[];

export interface CommandLine {
  readonly args: readonly string[];
  /** The number of `args` before `--`; null without that separator. */
  readonly separator: number | null;
  /** The flags that were given. */
  readonly given: ReadonlyMap<Option, FlagValue>;
  readonly wantsHelp: boolean;
}

const NEGATIVE_NUMBER = /^-(\d+|\d*\.\d+)(e[+-]?\d+)?$/;

/** Descends from `root` for as long as the next word that is not a flag names a subcommand. */
export function selectCommand(root: Command, words: readonly string[]): Selection {
  const rest = [...words];
  let command = root;
  let wantsHelp = false;
  while (command.commands.length > 0) {
    const at = firstArgument(command, rest);
    const word = rest[at];
    if (word === undefined) break;
    const next = subcommand(command, word);
    if (word === "help" || next?.name() === "help") wantsHelp = true;
    else if (next === undefined) break;
    else command = next;
    rest.splice(at, 1);
  }
  if (command === root && wantsHelp && rest.some(isHelp)) command = subcommand(root, "help") ?? root;
  return { command, rest, wantsHelp };
}

/** The subcommand with this name, or else the only one whose name starts with it. */
function subcommand(parent: Command, word: string): Command | undefined {
  const matches = parent.commands.filter((command) => command.name().startsWith(word));
  return matches.length === 1 ? matches[0] : matches.find((command) => command.name() === word);
}

/** The index of the first word that is neither a flag nor a flag's value; -1 if there is none. */
export function firstArgument(command: Command, words: readonly string[]): number {
  for (let i = 0; i < words.length && words[i] !== "--"; i++) {
    const word = words[i] as string;
    if (!isFlag(word)) return i;
    if (!/^(--[^=]+|-.)$/.test(word) || isHelp(word)) continue;
    // An unknown flag may belong to a subcommand. Like cobra, assume that it takes a value.
    if (findOption(command, word)?.required ?? true) i++;
  }
  return -1;
}

/** Splits `words` into the arguments and flags of `command`. Throws CommandError for an unknown or malformed flag. */
export function parseWords(command: Command, words: readonly string[]): CommandLine {
  const rest = [...words];
  const args: string[] = [];
  const given = new Map<Option, FlagValue>();
  let wantsHelp = false;
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === "--") return { args: [...args, ...rest], separator: args.length, given, wantsHelp };
    if (!isFlag(word)) args.push(word);
    else if (isHelp(word)) wantsHelp = true;
    else {
      const [option, value] = readFlag(command, word, rest);
      const items = option.variadic ? parseList(value as string, `--${option.name()}`) : null;
      given.set(option, items === null ? value : [...((given.get(option) ?? []) as string[]), ...items]);
    }
  }
  return { args, separator: null, given, wantsHelp };
}

/** Reads the flag `word`. Takes its value from `rest` if necessary, and puts the other flags of `-iw` back. */
function readFlag(command: Command, word: string, rest: string[]): readonly [Option, string | boolean] {
  const isLong = word.startsWith("--");
  const name = isLong ? (word.split("=", 1)[0] as string) : word.slice(0, 2);
  const tail = word.slice(name.length);
  const inline = tail.startsWith("=") ? tail.slice(1) : null;
  const option = findOption(command, name);
  if (option === undefined)
    throw usage(isLong ? `unknown flag: ${name}` : `unknown shorthand flag: '${name.slice(1)}' in ${word}`);
  if (option.required) {
    const value = inline ?? (tail || rest.shift());
    if (value === undefined) throw usage(`flag needs an argument: ${isLong ? name : `'${name.slice(1)}' in ${name}`}`);
    return [option, value];
  }
  if (inline === null && tail !== "") rest.unshift(`-${tail}`);
  const value = parseBoolean(inline ?? "true");
  if (value === null) throw usage(`invalid argument "${inline}" for "${name}" flag: expected true or false`);
  return [option, value];
}

/** The flags that `command` takes: its own, then those of its parents. */
export function optionsOf(command: Command | null): readonly Option[] {
  return command === null ? [] : [...command.options, ...optionsOf(command.parent)];
}

/** The flag with this long or short name, including the dashes. */
export function findOption(command: Command, name: string): Option | undefined {
  return optionsOf(command).find((option) => option.long === name || option.short === name);
}

/** The values of a command's flags, defaults included, by names in camel case: `noPassword` for `--no-password`. */
export function optionValues<Options>(command: Command, { given }: CommandLine): Options {
  const entries = optionsOf(command).map((option) => [
    option.name().replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()),
    given.get(option) ?? option.defaultValue ?? (option.required ? undefined : false),
  ]);
  return Object.fromEntries(entries) as Options;
}

function isFlag(word: string): boolean {
  return word.length > 1 && word.startsWith("-") && !NEGATIVE_NUMBER.test(word);
}

export function isHelp(word: string): boolean {
  return word === "--help" || word === "-h";
}

function usage(message: string): CommandError {
  return new CommandError(ExitCode.ERROR, message);
}
