/** `faultline bench`: the table of benchmarks. */
import type { Command } from "../shared/command.ts";
import { CAPACITY } from "./capacity.ts";
import { DISK } from "./disk.ts";
import { HTTP } from "./http.ts";
import { READ_MODES } from "./read-modes.ts";

export const BENCH: Command = (program, exit) => {
  const bench = program.command("bench");
  for (const add of [CAPACITY, READ_MODES, HTTP, DISK]) add(bench, exit);
};
