/** Helpers for tests that launch clusters or processes. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";

/** Creates a directory that is removed after the test, once `endUsers` has stopped whatever writes to it. */
export function temporaryDirectory(t: TestContext, endUsers: () => unknown = () => undefined): string {
  const directory = mkdtempSync(join(tmpdir(), "faultline-"));
  t.after(async () => {
    await endUsers();
    rmSync(directory, { recursive: true, force: true });
  });
  return directory;
}

/** A command that idles until it is killed, or for at most a minute. */
export const IDLE: readonly string[] = [process.execPath, "-e", "setTimeout(() => {}, 60_000); console.log('up')"];

/** Polls until the condition holds. The test's timeout bounds the wait. */
export async function eventually(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await delay(5);
}

/** A client that is pinned to one member. */
export function clientOf(t: TestContext, endpoint: string): EtcdClient {
  const client = new EtcdClient({
    endpoints: [endpoint],
    network: nodeStreams,
    clock: nodeClock,
    prng: new Prng(1),
    pinned: true,
    timeoutMs: 1000,
  });
  t.after(() => client.close());
  return client;
}
