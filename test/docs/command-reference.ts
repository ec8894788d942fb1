/** Writes the reference of commands from the parser that prints `--help`. It lists a shared option only once. */
import type { Argument, Command, Option } from "commander";
import { getOrAdd } from "../../src/base/get-or-add.ts";
import { programFor } from "../../src/commands/program.ts";
import { TARGET_FORMS } from "../../src/harness/targets/catalogue.ts";
import { codeList, markdownTable } from "./markdown.ts";

/** The groups of the help whose options are all shared. Any other option is if enough commands have it. */
const SHARED_GROUPS = ["Output", "External cluster", "Plugins", "Kubernetes"];
const OTHER_GROUP = "Plan and cluster";
const SHARED_BY_MIN = 3;

interface OptionUse {
  readonly group: string;
  readonly cells: readonly string[];
  readonly commands: string[];
}

export const COMMANDS = await loadCommands();
const USES = optionUses();

/** The commands that the help lists, by their full names, with subcommands in place of their parent. */
async function loadCommands(): Promise<ReadonlyMap<string, Command>> {
  const stubs = await programFor([], () => undefined);
  const commands = new Map<string, Command>();
  for (const stub of stubs.createHelp().visibleCommands(stubs)) {
    const name = stub.name();
    const command = (await programFor([name], () => undefined)).commands.find((one) => one.name() === name);
    // Commander's own `help` is listed, but not registered.
    if (command === undefined) continue;
    if (command.commands.length === 0) commands.set(name, command);
    for (const child of command.commands) commands.set(`${name} ${child.name()}`, child);
  }
  return commands;
}

function optionUses(): readonly OptionUse[] {
  const uses = new Map<string, OptionUse>();
  for (const [name, command] of COMMANDS)
    for (const option of command.options) {
      const cells = optionCells(command, option);
      const group = SHARED_GROUPS.find((title) => option.helpGroupHeading === `${title}:`) ?? OTHER_GROUP;
      getOrAdd(uses, cells.join(), () => ({ group, cells, commands: [] })).commands.push(name);
    }
  return [...uses.values()];
}

function optionCells(command: Command, option: Option): readonly string[] {
  // The help of `--json` differs only in what each command calls its result.
  const text = option.long === "--json" ? "print the result as JSON" : command.createHelp().optionDescription(option);
  return [`\`${option.flags}\``, asMarkdown(text)];
}

function argumentCells(command: Command, argument: Argument): readonly string[] {
  return [`\`${argument.name()}\``, asMarkdown(command.createHelp().argumentDescription(argument))];
}

function asMarkdown(help: string): string {
  return help
    .replace(TARGET_FORMS, "any [target](../guide/targets.md)")
    .replace(/"([^"]+)"/g, "`$1`")
    .replace(/(?<= )'([^']+)'/g, "`$1`")
    .replace(/`[^`]*`|(?<=^| )--(runtime kubernetes|[a-z-]+)/g, (text) => (text.startsWith("`") ? text : `\`${text}\``))
    .replaceAll("|", "\\|");
}

function isShared({ group, commands }: OptionUse): boolean {
  return group !== OTHER_GROUP || commands.length >= SHARED_BY_MIN;
}

/** A section for each command, with its arguments and the options that are not shared. */
export function commandSections(): string {
  const sections = [...COMMANDS].map(([name, command]) => {
    const shared = new Set(
      USES.filter(isShared).flatMap((use) => (use.commands.includes(name) ? [`${use.cells}`] : [])),
    );
    const options = command.options.map((option) => optionCells(command, option));
    const rows = [
      ...command.registeredArguments.map((argument) => argumentCells(command, argument)),
      ...options.filter((cells) => !shared.has(`${cells}`)),
    ];
    const description = asMarkdown(command.description()).replace(/^./, (letter) => letter.toUpperCase());
    const intro = `### ${name}\n\n${description}.\n\nUsage: \`${name} ${command.usage()}\``;
    return rows.length === 0 ? intro : `${intro}\n\n${markdownTable(["argument or option", "meaning"], rows)}`;
  });
  return sections.join("\n\n");
}

/** A table for each group of shared options, in which those of the same commands are adjacent. */
export function sharedOptionSections(): string {
  const sections = [OTHER_GROUP, ...SHARED_GROUPS].map((title) => {
    const byCommands = new Map<string, OptionUse[]>();
    for (const use of USES.filter((one) => isShared(one) && one.group === title))
      getOrAdd(byCommands, commandList(use.commands), () => []).push(use);
    const rows = [...byCommands].flatMap(([commands, uses]) => uses.map(({ cells }) => [...cells, commands]));
    return `### ${title}\n\n${markdownTable(["option", "meaning", "commands"], rows)}`;
  });
  return sections.join("\n\n");
}

function commandList(names: readonly string[]): string {
  const others = [...COMMANDS.keys()].filter((name) => !names.includes(name));
  return 2 * others.length < names.length ? `all commands except ${codeList(others)}` : codeList(names);
}
