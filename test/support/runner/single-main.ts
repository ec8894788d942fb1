/** Runs the test file in its argument as if that were the program, and reports when its tests are over. */
import { resolve } from "node:path";
import { after } from "node:test";
import { pathToFileURL } from "node:url";
import { listHandlesOnSignal, reportFinished } from "./status.ts";

const file = resolve(process.argv[2]!);
process.argv.splice(1, 2, file);
listHandlesOnSignal();
await import(pathToFileURL(file).href);

// Node's test runner listens from the first test or hook on. A file without either must fail, so it gets no hook here.
const hasTests = process.listenerCount("beforeExit") > 0;
// This hook is the last one, so it runs only after every test, and only if the file's own hooks have succeeded.
if (hasTests) after(reportFinished);
