/**
 * Owns a plan's applications, and the URLs that the members advertise. A client that discovers those would bypass its
 * instance's proxies, so each connection to them is routed by the process that has opened it.
 */
import type { Socket } from "node:net";
import type { LaunchedCluster } from "../../cluster/cluster.ts";
import { PROXY_NAME } from "../../cluster/host.ts";
import { localUrl } from "../../cluster/proxies.ts";
import { exitText } from "../../cluster/ready.ts";
import type { Instance } from "../../cluster/roles/role.ts";
import { CLOSED_END, filesOf, otherEndOf } from "../../host/sockets.ts";
import type { LaunchOptions } from "../../runtimes/process/local-host.ts";
import type { AppEvent, Applications, CommandOptions } from "../cluster/applications.ts";
import { instanceNames } from "../model/app.ts";
import { type CreateHost, clientAddressOf, createAppCluster, type RunningApp } from "./app-cluster.ts";
import { Listeners, relay } from "./gateway.ts";
import type { FoundApp } from "./role.ts";
import { dial } from "./transport.ts";

export class AppDeployment implements Applications {
  holderOf: (app: string) => Promise<string | null> = async () => null;
  outlastLease: Applications["outlastLease"] = () => Promise.reject(new Error("leases are observed only in a run"));
  awaitStepDown: Applications["awaitStepDown"] = () => Promise.resolve();
  readonly #listeners = new Listeners();
  readonly #observers: ((event: AppEvent) => void)[] = [];
  readonly #apps: RunningApp[] = [];
  #store: LaunchedCluster | null = null;
  #signal: AbortSignal | undefined;
  #started: Promise<void> | null = null;
  /** The connections to advertised URLs that belong to no known instance. */
  readonly #strays = { opened: 0, closed: 0 };

  /** Call before the members start. Resolves with the client URL that each is to advertise. */
  async advertise(members: readonly string[], scheme: "http" | "https"): Promise<ReadonlyMap<string, string>> {
    const urls = new Map<string, string>();
    for (const name of members)
      urls.set(name, localUrl(await this.#listeners.add((socket) => void this.#route(socket, name)), scheme));
    return urls;
  }

  /** Starts each application's proxy. `onBroken` learns if one exits. Rejects with `LaunchError`. */
  async open(
    store: LaunchedCluster,
    apps: readonly (readonly [FoundApp, CreateHost])[],
    options: LaunchOptions,
    onBroken: (reason: string) => void,
  ): Promise<void> {
    this.#store = store;
    this.#signal = options.signal;
    const site = {
      store,
      options,
      listeners: this.#listeners,
      holderOf: (app: string) => this.holderOf(app),
      emit: (event: AppEvent) => this.#emit(event),
      watchStrays: () => {
        const { closed } = this.#strays;
        return () => this.#strays.opened > closed;
      },
    };
    for (const [app, createHost] of apps) {
      const running = await createAppCluster(app, site, createHost);
      this.#apps.push(running);
      running.onExit((exit) => {
        if (exit.planned || instanceNames(app).includes(exit.member)) return;
        onBroken(
          exit.cause ?? `${exit.member === PROXY_NAME ? "the proxy" : exit.member} of ${app.name} ${exitText(exit)}`,
        );
      });
      await running.host.open();
    }
  }

  onEvent(listener: (event: AppEvent) => void): void {
    this.#observers.push(listener);
  }

  start(): Promise<void> {
    this.#started ??= this.#start().catch((error: unknown) => {
      if (this.#signal?.aborted !== true) throw error;
    });
    return this.#started;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#apps.map((running) => running.stop()));
  }

  /** Stops the instances, and releases everything. Call once, also if `open` has failed. */
  async close(): Promise<void> {
    await this.stop();
    this.#listeners.close();
    for (const { host } of this.#apps) host.events.isStopping = true;
    await Promise.all(this.#apps.map(({ host }) => host.close()));
  }

  killAll(): void {
    for (const running of this.#apps) running.killAll();
    this.#listeners.close();
  }

  endpointsOf(instance: string): readonly string[] {
    const running = this.#apps.find(({ app }) => instanceNames(app).includes(instance));
    if (running === undefined) throw new Error(`no application has the instance ${instance}`);
    return running.stateOf(instance).endpoints;
  }

  run(
    app: string,
    argv: readonly string[],
    signal: AbortSignal,
    options: CommandOptions,
  ): ReturnType<Applications["run"]> {
    return this.clusterOf(app).run(argv, signal, options);
  }

  clusterOf(name: string): RunningApp {
    const running = this.#apps.find(({ app }) => app.name === name);
    if (running === undefined) throw new Error(`the plan has no application ${name}`);
    return running;
  }

  async #start(): Promise<void> {
    for (const running of this.#apps) {
      const { app } = running;
      if (app.command !== undefined) await running.startMembers();
      // Without a process, an instance is any client that uses its endpoints from now on.
      else for (const instance of instanceNames(app)) this.#emit({ app: app.name, instance, kind: "started" });
    }
  }

  #emit(event: AppEvent): void {
    for (const observer of this.#observers) observer(event);
  }

  /**
   * This thread relays all instances' traffic. If routing held it up, their requests would time out, and each retry
   * would be another connection to route.
   */
  async #route(socket: Socket, member: string): Promise<void> {
    const end = await otherEndOf(socket);
    // A caller that has given up has no owner any more. Relaying what it sent would bypass its proxies.
    if (end === CLOSED_END) socket.destroy();
    if (socket.destroyed) return;
    const caller = end === null ? undefined : this.#ownerOf(end);
    if (caller !== undefined) {
      const { running, name, linkPorts } = caller;
      running.trafficOf(name).serve(socket, member, linkPorts.get(member) as number);
      return;
    }
    // The caller may also have given up between the read of the table and the search for its socket.
    if (end !== null && (await otherEndOf(socket)) === CLOSED_END) socket.destroy();
    if (socket.destroyed) return;
    this.#strays.opened++;
    socket.once("close", () => this.#strays.closed++);
    if (this.#store === null) socket.destroy();
    else relay(socket, socket, dial(clientAddressOf(this.#store, member)));
  }

  /** The instance that has this file open. Finding its daemons takes a search of all processes, so that comes last. */
  #ownerOf(file: string): (Instance & { readonly running: RunningApp }) | undefined {
    const instances = this.#apps.flatMap((running) =>
      running.host.instances.filter(({ role }) => role.name === running.app.name).map((each) => ({ ...each, running })),
    );
    const findIn = (scope: "own" | "family") =>
      instances.find(({ running, name }) => filesOf(running.pidsOf(name, scope)).includes(file));
    return findIn("own") ?? findIn("family");
  }
}
