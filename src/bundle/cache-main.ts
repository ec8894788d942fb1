/** Writes the code caches for the Node that runs it, if that is not the one that built the package. */
import { writeCodeCache } from "./code-cache.ts";
import { bundleFile, PROGRAMS } from "./run.ts";

try {
  for (const program of PROGRAMS) writeCodeCache(bundleFile(program));
} catch (error) {
  console.error(`cannot write a code cache: ${(error as Error).message}`);
  process.exitCode = 1;
}
