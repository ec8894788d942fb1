/** Launches the roles of a target file on 127.0.0.1. */
import { Ports } from "../../host/ports.ts";
import { type LaunchOptions, ProcessHost } from "../../runtimes/process/host.ts";
import type { FoundRole } from "../../targets/file/programs.ts";
import type { LaunchedCluster } from "../cluster.ts";
import { Deployment, type RoleSite } from "../deployment.ts";
import { ClusterEvents } from "../launched-cluster.ts";
import type { RoleContext, RoleMember, RoleRuntime } from "../member.ts";
import { reserveInstances, routesOf } from "./layout.ts";

/**
 * Resolves with the cluster of the last role, which serves the clients and owns the others. Rejects as
 * `DrivenCluster.launch` does.
 */
export async function launchRoles(
  options: LaunchOptions,
  roles: readonly FoundRole[],
  runtime: RoleRuntime,
): Promise<LaunchedCluster> {
  options.signal?.throwIfAborted();
  const ports = new Ports();
  let deployment: Deployment;
  try {
    const instances = await reserveInstances(roles, options.members, ports);
    const events = new ClusterEvents();
    const writerOf = (name: string): RoleMember["diskWriter"] => {
      const member = members.find((each) => each.name === name);
      if (member === undefined) throw new Error(`the cluster has no member ${name}`);
      return member.diskWriter;
    };
    const host = new ProcessHost(options, { ports, proxyPort: await ports.reserve() }, events, writerOf);
    const context = { options, host, events, instances };
    const members = instances.map((instance) => runtime.createMember(instance, context));
    deployment = new Deployment(options, roles, members, localSite(context, ports, runtime), events);
  } catch (error) {
    await ports.close();
    throw error;
  }
  return await deployment.serving.launch();
}

function localSite({ host, events, instances }: RoleContext, ports: Ports, runtime: RoleRuntime): RoleSite {
  return {
    proxyUrl: host.proxyUrl,
    control: host.control,
    disks: host.disks,
    get helperPids() {
      return host.helperPids;
    },
    whyNoDiskFault: (fault) => runtime.whyNoDiskFault(fault),
    async start() {
      const proxyVersion = await host.startProxy();
      const routes = routesOf(instances);
      for (const { listenPort } of routes) await ports.release(listenPort);
      await host.control.populate(
        routes.map(({ proxy, listenPort, upstreamPort }) => ({
          name: proxy,
          listen: `127.0.0.1:${listenPort}`,
          upstream: `127.0.0.1:${upstreamPort}`,
        })),
      );
      const dialling = instances.filter(({ role }) => role.peerDialing === "socks5");
      if (dialling.length > 0) await host.startDialer(dialling);
      await host.createDisks(instances.map(({ name }) => name));
      await runtime.open?.(events);
      return dialling.length > 0 ? `${proxyVersion}, peers dialled through SOCKS5` : proxyVersion;
    },
    async releasePorts({ clientPort, peerPort, metricsPort }) {
      for (const port of [clientPort, peerPort, metricsPort]) await ports.release(port);
    },
    async close() {
      await runtime.close?.();
      await host.close();
    },
    killAll() {
      runtime.killAll?.();
      host.killAll();
    },
  };
}
