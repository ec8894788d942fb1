/** Defines a command: parses its options, derives the command line that repeats it, and publishes its result. */

import * as commander from "commander";
import { countBuffersApartFromHeap } from "../../env/node/buffer-accounting.ts";
import { commandText } from "../../harness/invocation.ts";
import { EXIT } from "../../harness/model/exit.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { withPinnedSources } from "../../harness/targets/source/pinned.ts";
import { CommandError } from "./exit.ts";
import { openPage } from "./open-page.ts";
import { type Declarations, flagOf, type Option, type Values } from "./option.ts";
import { publishResult, publishUnfinished } from "./outputs.ts";
import { print } from "./print.ts";
import { showProgress } from "./progress.ts";
import { programText, recordConsent } from "./this-invocation.ts";

/** Adds a command to `parent`. `exit` gets the command's exit code. */
export type Command = (parent: commander.Command, exit: (code: number) => void) => void;

/** The given command line, with options in the order of their declarations and values as they were written. */
export interface CommandLine<All extends Declarations> {
  /** The shell command that repeats this one, with `changes` instead of the given values. */
  repeat(changes?: { readonly [Key in keyof All]?: string | number | readonly string[] }): string;
  /** The arguments that pass some of the options on to another command. */
  words(some: Partial<All>): readonly string[];
}

/** What a command without an outcome prints: `json` with `--json`, and otherwise `text`. */
export interface Printout {
  readonly text: string;
  readonly json?: unknown;
  /** The page that `--open` shows. */
  readonly opens?: string | undefined;
  /** Default: 0. */
  readonly exitCode?: number;
}

interface Definition<All extends Declarations> {
  readonly name: string;
  /** Only for a subcommand: the table in program.ts describes the others without loading them. */
  readonly description?: string;
  readonly options: All;
  /** Ends the help. */
  readonly examples?: string;
  /** Resolves with what to publish, or with the exit code if nothing is left to print. */
  run(values: Values<All>, line: CommandLine<All>): Promise<ResultDocument | Printout | number>;
}

/** The texts that were given for each option and argument. A switch has an empty one. */
type Texts = Map<string, readonly string[]>;

export function defineCommand<All extends Declarations>(definition: Definition<All>): Command {
  const { name, description = "", options, examples, run } = definition;
  return (parent, exit) => {
    const command = parent.command(name).description(description);
    if (examples !== undefined) command.addHelpText("after", examples);
    const texts: Texts = new Map();
    for (const [key, one] of Object.entries(options)) {
      const { isPositional, placeholder = "", help, defaultText } = one.syntax;
      if (isPositional) command.argument(placeholder, help, defaultText);
      else addOption(command, key, one, texts);
    }
    command.action(async () => {
      const values = command.opts();
      const positionals = Object.keys(options).filter((key) => options[key]?.syntax.isPositional);
      for (const [i, key] of positionals.entries()) {
        values[key] = command.processedArgs[i];
        texts.set(key, [values[key] ?? []].flat());
        // This comes before the outputs are checked, because an output option may have taken the argument.
        const whenMissing = options[key]?.syntax.whenMissing;
        if (values[key] === undefined && whenMissing !== undefined) throw new CommandError(whenMissing());
      }
      if (values["verbose"] && values["quiet"]) throw new CommandError("--verbose cannot be used with --quiet");
      if (values["open"] && values["list"]) throw new CommandError("--open cannot be used with --list");
      countBuffersApartFromHeap();
      recordConsent(values);
      showProgress(values["quiet"] !== true);
      publishUnfinished(name, values, texts);
      const path = parent.parent === null ? [name] : [parent.name(), name];
      const result = await withPinnedSources(() => run(values as Values<All>, commandLine(path, options, texts)));
      if (typeof result === "number") return exit(result);
      if ("outcome" in result) return exit(await publishResult(result, values));
      await print(values["json"] ? JSON.stringify(result.json, null, 2) : result.text);
      if (values["open"]) await openPage(result.opens);
      exit(result.exitCode ?? EXIT.pass);
    });
  };
}

function addOption(command: commander.Command, key: string, { syntax }: Option<unknown>, texts: Texts): void {
  const { placeholder = "", parse, choices, defaultText, heading, alias } = syntax;
  const flags = alias === undefined ? flagOf(key) : `${flagOf(alias)}, ${flagOf(key)}`;
  const main = new commander.Option(`${flags} ${placeholder}`.trimEnd(), syntax.help);
  if (choices !== undefined) main.choices(choices);
  if (parse !== undefined) main.argParser(parse as (text: string, before: unknown) => unknown);
  if (defaultText !== undefined)
    main.default(parse?.(defaultText, undefined as never) ?? defaultText, parse && defaultText);
  if (heading !== undefined) main.helpGroup(heading);
  command.addOption(main.makeOptionMandatory(syntax.isRequired === true));
  const record = (text = ""): void => void texts.set(key, [...((syntax.isRepeatable && texts.get(key)) || []), text]);
  command.on(`option:${main.name()}`, record);
}

function commandLine<All extends Declarations>(path: readonly string[], all: All, texts: Texts): CommandLine<All> {
  const words = (some: object, changes: Readonly<Record<string, unknown>> = {}): string[] =>
    Object.entries(all)
      .filter(([key]) => key in some)
      .flatMap(([key, one]) =>
        wordsOf(key, one, changes[key] === undefined ? texts.get(key) : [changes[key]].flat().map(String)),
      );
  return { words, repeat: (changes) => commandText({ program: programText() }, [...path, ...words(all, changes)]) };
}

function wordsOf(key: string, { syntax }: Option<unknown>, given: readonly string[] | undefined): readonly string[] {
  const { isPositional, isPinned, placeholder, defaultText, alias = key, repeatAs = (text: string) => text } = syntax;
  if (isPositional) return given ?? [];
  return (given ?? (defaultText === undefined ? [] : [defaultText])).flatMap((text) => {
    const shown = text === defaultText && !isPinned ? null : repeatAs(text);
    if (shown === null) return [];
    return placeholder === undefined ? [flagOf(alias)] : [flagOf(alias), shown];
  });
}
