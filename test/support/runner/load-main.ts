/** Lets one program of the test runner stand in for another file. */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";

/** Loads the file in the first argument as if that were the program. Resolves with whether it has tests or hooks. */
export async function loadAsMain(): Promise<boolean> {
  const file = resolve(process.argv[2]!);
  process.argv.splice(1, 2, file);
  await import(pathToFileURL(file).href);
  // Node's test runner listens from the first test or hook on.
  return process.listenerCount("beforeExit") > 0;
}
