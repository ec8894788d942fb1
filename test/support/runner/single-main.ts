/** Runs the test file in its argument as if that were the program, and reports when its tests are over. */
import { after } from "node:test";
import { loadAsMain } from "./load-main.ts";
import { listHandlesOnSignal, reportFinished } from "./status.ts";

listHandlesOnSignal();
// A file without a test or hook must fail, so it gets no hook here.
const hasTests = await loadAsMain();
// This hook is the last one, so it runs only after every test, and only if the file's own hooks have succeeded.
if (hasTests) after(reportFinished);
