/** The types through which command groups register their commands with program.ts. */
import type { Command } from "commander";
import type { Context, Format } from "./context.ts";

/**
 * A command's action. Each command declares its own `Options`. `separator` is the number of `args` before `--`, or null
 * if the command line has no `--`.
 */
export type Action<Options> = (
  context: Context,
  args: readonly string[],
  options: Options,
  separator: number | null,
) => Promise<void>;

/** Adds a command to its parent. `formats` are the `--write-out` values that it supports. */
export type AddCommand = <Options>(
  parent: Command,
  command: Command,
  action: Action<Options>,
  formats?: readonly Format[],
) => void;
