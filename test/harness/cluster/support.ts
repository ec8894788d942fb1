/** Helpers for tests that launch clusters or processes. */
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import type { Cluster } from "../../../src/harness/cluster/cluster.ts";
import { temporaryFolder } from "../../support/resources.ts";

/** Creates a directory that is removed after the test, once `endUsers` has stopped whatever writes to it. */
export function temporaryDirectory(t: TestContext, endUsers: () => unknown = () => undefined): string {
  const directory = temporaryFolder();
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

/** The options of a request that must succeed, however slow the host or its disk is. */
export const LONG_TIMEOUT = { timeoutMs: 180_000 } as const;

/** A client that is pinned to one member. It gives up after a second, which suits requests that may go unanswered. */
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

/** The limit on device writes per second in the cgroup of a process that has been throttled. */
export function writeLimitOf(pid: number): number {
  const groups = readFileSync(`/proc/${pid}/cgroup`, "utf8");
  const v1 = /^\d+:blkio:(.+)$/m.exec(groups)?.[1];
  const file = v1 ? `blkio${v1}/blkio.throttle.write_iops_device` : `${/^0::(.+)$/m.exec(groups)?.[1]}/io.max`;
  return Number(/[ =](\d+)$/m.exec(readFileSync(join("/sys/fs/cgroup", file), "utf8"))?.[1]);
}

/** Asserts that every member exports all the metrics that a run records, and that the OS agrees with them. */
export async function assertSampled(cluster: Cluster): Promise<void> {
  for (const { name } of cluster.members) {
    const before = cluster.processUsage(name);
    const scrape = await cluster.scrape(name, 60_000);
    const after = cluster.processUsage(name);
    assert.ok(scrape !== null, `${name} serves /metrics`);
    // Only a store in Go has goroutines, and no run records them.
    const { goroutines: _, ...series } = scrape;
    for (const [field, value] of Object.entries(series)) assert.notEqual(value, undefined, `${name} reports ${field}`);
    const { cpuSeconds = 0, residentBytes = 0, walFsync } = scrape;
    assert.ok(cpuSeconds > 0 && residentBytes > 1e6 && (walFsync?.count ?? 0) > 0);
    if (process.platform !== "linux") continue;
    assert.ok(before !== null && after !== null);
    // The OS rounds user time and system time down to a tick each.
    assert.ok(before.cpuSeconds <= cpuSeconds + 1e-9 && cpuSeconds <= after.cpuSeconds + 0.02);
    assert.ok(after.residentBytes > residentBytes / 2 && after.residentBytes < residentBytes * 2);
  }
}
