/**
 * `npm run program -- NAME ARGUMENT...` runs the program test/NAME.ts or test/NAME/main.ts, as the steps of .ci/run and
 * .ci/nightly do. It ends the program without Node's teardown, in which a hang would cost a step its whole limit. The
 * program has finished when it has loaded, its tests have ended, and nothing is left open. A program that keeps
 * something open is left to Node.
 *
 * A program must await its work, because a job in libuv's threads, such as a key derivation, does not show as open.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { exitAfterOutput, exitNow, skipTeardownAtExit } from "../../../src/env/node/exit.ts";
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

function fileOf(name = ""): string {
  const path = join(import.meta.dirname, "../..", name);
  const file = [`${path}.js`, join(path, "main.js")].find((one) => existsSync(one));
  return file ?? exitNow(64, `there is no program "${name}": docs/internals/contributing.md lists them`);
}

skipTeardownAtExit();
if (await loadAsMain(fileOf(process.argv[2]))) after(() => void endWhenIdle());
else await endWhenIdle();
