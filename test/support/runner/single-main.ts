/** Runs the test file in its argument as if that were the program, and reports when its tests are over. */
import { after, describe } from "node:test";
import { loadAsMain } from "./load-main.ts";
import { ALWAYS_SELECTED } from "./messages.ts";
import { listHandlesOnSignal, reportFinished } from "./status.ts";

listHandlesOnSignal();
// A file without a test or hook must fail, so it gets no hook here.
if (await loadAsMain()) {
  // This hook is the last one, so it runs only after every test, and only if the file's own hooks have succeeded.
  after(reportFinished);
  // Node runs the hooks when the last test ends, which may have happened while the file was loading.
  describe(ALWAYS_SELECTED, () => {});
}
