/**
 * `program-main FILE ARGUMENT...` runs a test program for a step of .ci/run or .ci/nightly, and ends it without Node's
 * teardown, in which a hang would cost the step its whole limit. The program has finished when it has loaded, its
 * tests have ended, and nothing is left open. A program that keeps something open is left to Node.
 *
 * A program must await its work, because a job in libuv's threads, such as a key derivation, does not show as open.
 */
import { after } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { exitAfterOutput, skipTeardownAtExit } from "../../../src/env/node/exit.ts";
import { loadAsMain } from "./load-main.ts";
import { openHandles } from "./status.ts";

const POLL_MS = 20;
const POLLS_MAX = 500;

/** Polls, because Node can already hang when its event loop runs empty, before it calls any listener. */
async function becomesIdle(): Promise<boolean> {
  for (let poll = 0; poll < POLLS_MAX; poll++) {
    await delay(POLL_MS);
    if (openHandles().length === 0 && process.stdout.writableLength === 0) return true;
  }
  return false;
}

async function endWhenIdle(): Promise<void> {
  if (!(await becomesIdle())) return;
  // Node's test runner prints its failures and totals on this event.
  process.emit("beforeExit", Number(process.exitCode ?? 0));
  if (await becomesIdle()) await exitAfterOutput();
}

skipTeardownAtExit();
if (await loadAsMain()) after(() => void endWhenIdle());
else await endWhenIdle();
