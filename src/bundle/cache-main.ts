/** Writes the code caches for the Node that runs it, if that is not the one that built the package. */

import { existsSync } from "node:fs";
import { exitAfterOutput } from "../env/node/exit.ts";
import { writeCodeCache } from "./code-cache.ts";
import { bundleFile, PROGRAMS } from "./run.ts";

try {
  // The server's image lacks the bundle of faultline.
  for (const bundle of PROGRAMS.map(bundleFile).filter(existsSync)) writeCodeCache(bundle);
} catch (error) {
  console.error(`cannot write a code cache: ${(error as Error).message}`);
  process.exitCode = 1;
}
await exitAfterOutput();
