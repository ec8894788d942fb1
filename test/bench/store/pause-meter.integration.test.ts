/** Tests that the pause meter counts busy and blocked event loops as pauses, but not late wake-ups of an idle loop. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { killOnExit } from "../../support/resources.ts";
import type { Pauses } from "./pause-meter.ts";

const options = { timeout: 60_000, skip: process.platform === "linux" ? false : "the meter needs Linux's /proc" };
const METER = new URL("./pause-meter.js", import.meta.url).href;

/**
 * A child that idles until a message makes it stall: `busy` spins for that many ms of CPU time, `blocked` sleeps for
 * that many ms.
 */
const SCRIPT = `
  import { readFileSync } from "node:fs";
  const onCoreMs = () => Number(readFileSync("/proc/thread-self/schedstat", "latin1").split(" ")[0]) / 1e6;
  const neverNotified = new Int32Array(new SharedArrayBuffer(4));
  process.on("message", ({ busy, blocked }) => {
    if (busy !== undefined) for (const end = onCoreMs() + busy; onCoreMs() < end; );
    if (blocked !== undefined) Atomics.wait(neverNotified, 0, 0, blocked);
    if (busy !== undefined || blocked !== undefined) process.send("done");
  });
  setInterval(() => {}, 60_000);
  process.send("ready");
`;

async function idleProcess(t: TestContext): Promise<ChildProcess> {
  const child = spawn(process.execPath, ["--import", METER, "--input-type=module", "--eval", SCRIPT], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  killOnExit(child);
  t.after(() => child.kill("SIGKILL"));
  await once(child, "message");
  await pausesOf(child);
  return child;
}

async function pausesOf(child: ChildProcess): Promise<Pauses> {
  return (await request(child, "pauses")) as Pauses;
}

async function request(child: ChildProcess, message: string | object): Promise<unknown> {
  const reply = once(child, "message");
  child.send(message);
  return (await reply)[0];
}

test("a CPU-bound pause counts in full, and each report resets the meter", options, async (t) => {
  const child = await idleProcess(t);
  await request(child, { busy: 300 });
  const { wallMs, ownMs, onCoreMs, longCount } = await pausesOf(child);
  assert.ok(onCoreMs >= 300 && ownMs >= 300 && wallMs >= ownMs && longCount >= 1, `${wallMs} ${ownMs} ${onCoreMs}`);
  const { wallMs: nextMs } = await pausesOf(child);
  assert.ok(nextMs < wallMs, `${nextMs} after ${wallMs}`);
});

test("a blocked event loop counts as a pause although it uses no CPU", options, async (t) => {
  const child = await idleProcess(t);
  await request(child, { blocked: 200 });
  const { ownMs, onCoreMs } = await pausesOf(child);
  assert.ok(ownMs >= 195 && onCoreMs < 100, `${ownMs} ${onCoreMs}`);
});

test("a late wake-up of an idle event loop does not count as a pause", options, async (t) => {
  const child = await idleProcess(t);
  let minShare = 1;
  // Repeat and take the minimum: SIGSTOP sometimes arrives while the child is sampling or replying, and so not idle.
  for (let turn = 0; turn < 8; turn++) {
    await delay(20);
    child.kill("SIGSTOP");
    await delay(100);
    child.kill("SIGCONT");
    const { wallMs, ownMs } = await pausesOf(child);
    assert.ok(wallMs >= 90, `stopped for 100 ms, but measured ${wallMs}`);
    minShare = Math.min(minShare, ownMs / wallMs);
  }
  assert.ok(minShare < 0.5, `${minShare}`);
});
