/** Adds a plan's applications to its runtime. They run on this host, whatever runs the members. */
import { EMBEDDED_TOXIPROXY } from "../../faults/network/proxy-program.ts";
import { memberNames, type Plan } from "../../model/plan.ts";
import { clientSchemeOf } from "../../model/security.ts";
import type { Runtime, RuntimeOptions } from "../../run/launch/model.ts";
import { ProcessHost } from "../../runtimes/process/launch.ts";
import type { CreateHost } from "../runtimes/app-cluster.ts";
import { AppDeployment } from "../runtimes/applications.ts";
import { type FoundApp, findApp } from "../runtimes/role.ts";

/** Finds the applications' programs and images. Rejects with `TargetError`, or with the signal's reason. */
export async function withApps(runtime: Runtime, plan: Plan, options: RuntimeOptions): Promise<Runtime> {
  const found: (readonly [FoundApp, CreateHost])[] = [];
  for (const written of plan.apps ?? []) {
    const app = await findApp(written, plan, options);
    const { image } = app;
    if (image === undefined) found.push([app, (launch, network) => new ProcessHost(launch, network)]);
    else found.push([app, await (await import("../../run/launch/containers.ts")).findAppContainers(image, options)]);
  }
  const { members, spares = 0, logins, security, signal, keep: keepData } = options;
  const { label, identity, builds } = runtime;
  const shared = { members, logins, security, signal, keepData, proxy: EMBEDDED_TOXIPROXY };
  const target = { ...builds.initial, label, identity, command: [] };
  return {
    ...runtime,
    async launch(runDir, seed, { onBroken = () => undefined } = {}) {
      const apps = new AppDeployment();
      let launched: Awaited<ReturnType<Runtime["launch"]>> | undefined;
      try {
        launched = await runtime.launch(runDir, seed, {
          advertised: await apps.advertise(memberNames(members + spares), clientSchemeOf(security)),
        });
        const clusterKeys = launched.cluster.keys;
        await apps.open(launched.cluster, found, { ...shared, clusterKeys, target, runDir, seed }, onBroken);
        return { ...launched, apps };
      } catch (error) {
        await apps.close().finally(() => launched?.cluster.stop());
        throw error;
      }
    },
  };
}
