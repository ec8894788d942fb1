/** Serves CPU profiles of the test's own process, with a manual clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CpuProfiler } from "../../../src/etcd/server/profiler.ts";
import type { Http1Request, Http1Response } from "../../../src/grpc/http1.ts";
import { ManualClock } from "../../support/manual-clock.ts";

test("one profile is recorded at a time, until its time is up, its client leaves or the server stops", async () => {
  const clock = new ManualClock();
  const profiler = new CpuProfiler(clock);
  let cancel = (): void => undefined;
  const get = async (query: string): Promise<Http1Response | undefined> => {
    const whenCancelled = (action: () => void): void => {
      cancel = action;
    };
    const request = { query: new URLSearchParams(query), whenCancelled } as Http1Request;
    return await profiler.endpoints.get("/debug/pprof/cpuprofile")?.(request);
  };
  const rootOf = (response: Http1Response | undefined): unknown =>
    JSON.parse(response?.body as string).nodes[0].callFrame.functionName;
  for (const seconds of ["0", "-1", "601", "soon", ""]) assert.equal((await get(`seconds=${seconds}`))?.status, 400);
  const first = get("seconds=2");
  clock.advance(1999);
  assert.equal((await get("seconds=1"))?.status, 500);
  clock.advance(1);
  assert.equal(rootOf(await first), "(root)");
  const abandoned = get("");
  cancel();
  await abandoned;
  const last = get("");
  profiler.close();
  assert.equal(rootOf(await last), "(root)");
  assert.equal((await get(""))?.status, 503);
  assert.equal(clock.hasTimers, false);
});
