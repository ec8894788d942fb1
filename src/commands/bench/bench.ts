/** `faultline bench`: the table of benchmarks. */
import type { Command } from "commander";
import { addCapacity } from "./capacity.ts";
import { addDisk } from "./disk.ts";
import { addHttp } from "./http.ts";
import { addReadModes } from "./read-modes.ts";

export function addBench(program: Command, exit: (code: number) => void): void {
  const bench = program.command("bench");
  for (const add of [addCapacity, addReadModes, addHttp, addDisk]) add(bench, exit);
}
