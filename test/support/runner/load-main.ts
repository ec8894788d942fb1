/** Lets one program of the test runner stand in for another file. */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";

/** Loads the file that the first argument stands for as if it were the program. Resolves with whether it has tests. */
export async function loadAsMain(file: string = resolve(process.argv[2]!)): Promise<boolean> {
  process.argv.splice(1, 2, file);
  await import(pathToFileURL(file).href);
  // Node's test runner listens from the first test or hook on.
  return process.listenerCount("beforeExit") > 0;
}
