/** Runs a test against a one-member cluster with applications, and injects faults on demand. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { AppEvent, Applications } from "../../../../src/harness/apps/cluster/applications.ts";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { Injection } from "../../../../src/harness/faults/injection.ts";
import type { LaunchedTarget, PlannedFault } from "../../../../src/harness/model/plan.ts";
import { runtimeOfPlan } from "../../../../src/harness/run/launch/prepare.ts";
import { withCluster } from "../../../../src/harness/run/launch/with-cluster.ts";
import { loadPlanText } from "../../../../src/harness/run/plan-file.ts";
import { ToxiproxyClient } from "../../../../src/toxiproxy/client.ts";
import { eventually, temporaryDirectory } from "../../cluster/support.ts";

export interface Rig {
  readonly apps: Applications;
  readonly cluster: LaunchedCluster;
  readonly events: readonly AppEvent[];
  output(instance: string): string;
  /** Waits until the instance has printed `line` this many times. */
  printed(instance: string, line: string, times?: number): Promise<void>;
  /** Makes app.ts send a put. */
  write(instance: string): void;
  /** Injects a fault in plan syntax, and heals it after `during`. Resolves with why it was not verified, or null. */
  fault(written: object, during?: () => Promise<unknown>): Promise<string | null>;
}

export async function withApps(t: TestContext, fields: object, body: (rig: Rig) => Promise<void>): Promise<void> {
  const folder = temporaryDirectory(t);
  const load = (faults: readonly object[]) => {
    const plan = { name: "apps", members: 1, seed: 1, phases: [{ name: "p", duration: "1h" }], faults, ...fields };
    return loadPlanText(JSON.stringify(plan), "test", folder, { trust: true });
  };
  const { plan, registry } = await load([]);
  const { signal } = new AbortController();
  const options = { keep: false, environment: process.env, log: () => undefined, signal, reportsDir: folder };
  const via = await runtimeOfPlan({ plan, registry, target: plan.target as LaunchedTarget, ...options });
  const interruption = { signal, by: null, again: new Promise<never>(() => undefined) };
  await withCluster({ plan, via, folder }, interruption, async (subject) => {
    const [apps, cluster] = [subject.apps as Applications, subject.cluster as LaunchedCluster];
    const events: AppEvent[] = [];
    apps.onEvent((event) => events.push(event));
    await apps.start();
    const output = (instance: string): string =>
      events.map((event) => (event.kind === "output" && event.instance === instance ? event.bytes : "")).join("");
    const toxiproxy = new ToxiproxyClient(cluster.proxyUrl);
    const injecting = { apps, cluster, toxiproxy, kinds: registry.faults, seed: 1, putLarge: () => false };
    await body({
      apps,
      cluster,
      events,
      output,
      printed: (instance, line, times = 1) => eventually(() => output(instance).split(`${line}\n`).length > times),
      write: (instance) => writeFileSync(join(folder, "data", instance, "write"), ""),
      async fault(written, during) {
        const planned = (await load([{ ...written, phase: "p" }])).plan.faults[0] as PlannedFault;
        const injection = await Injection.begin(planned, { ...injecting, nowNs: () => 0, record: () => {} }, signal);
        await during?.();
        return (await injection.end(AbortSignal.abort())).unverified?.reason ?? null;
      },
    });
  });
}
