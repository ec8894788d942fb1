/** Parses a command line for a command that only has the given options. */
import { Command } from "commander";
import { type CommandLine, defineCommand } from "../../../src/commands/shared/command.ts";
import type { Declarations, Values } from "../../../src/commands/shared/option.ts";

/** Rejects with commander's error. */
export async function parsed<All extends Declarations>(
  options: All,
  args: readonly string[],
): Promise<{ readonly values: Values<All>; readonly line: CommandLine<All> }> {
  const program = new Command().exitOverride().configureOutput({ outputError: () => undefined });
  const calls: { values: Values<All>; line: CommandLine<All> }[] = [];
  const run = async (values: Values<All>, line: CommandLine<All>): Promise<number> => calls.push({ values, line });
  defineCommand({ name: "try", options, run })(program, () => undefined);
  await program.parseAsync(["try", ...args], { from: "user" });
  return calls[0] as (typeof calls)[number];
}
