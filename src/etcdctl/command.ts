/** The types through which command groups register their commands with program.ts. */
import type { Command } from "commander";
import type { Context, GlobalFlags } from "./context.ts";

/** A command's action. Each command declares its own `Options`, since commander's are untyped. */
type Run<Options> = (context: Context, args: readonly string[], options: Options) => Promise<void>;

/** Adds a command to its parent. `formats` are the `--write-out` values that it supports. */
export type AddCommand = <Options>(
  parent: Command,
  command: Command,
  action: Run<Options>,
  formats?: readonly GlobalFlags["format"][],
) => void;
