import { spawn } from "node:child_process";
import { createWriteStream } from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Prng } from "../../../base/prng.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { makeDirectories } from "../../../env/node/directories.ts";
import type { StorageEnvironment } from "../../host/environment.ts";
import type { Ports } from "../../host/ports.ts";
import type { Cluster, ClusterBuilds, ClusterMember, LaunchedCluster, MemberExit, SpareMember } from "../cluster.ts";
import type { Logins } from "../credentials.ts";
import { memberDataDir, memberLogFile } from "../paths.ts";
import { MemberProbes } from "../probed-cluster.ts";
import { PROXY_NAME } from "../process/driver.ts";
import { TERMINATE_LIMIT_MS } from "../process/supervisor.ts";
import type { ProxyControl } from "../proxies.ts";
import { Seats } from "../roster.ts";
import { removeCluster } from "./cleanup.ts";
import { type DieEventWatch, watchDieEvents } from "./die-events.ts";
import { DockerDisks, whyNoDiskFault } from "./disks.ts";
import { type Engine, type EngineContainer, engineErrorText, withTimeout } from "./engine/engine.ts";
import type { ClusterImages, MemberImage } from "./images/model.ts";
import { LogFile } from "./log-file.ts";
import { exitOf, MemberContainer } from "./member-container.ts";
import { inspectStorage } from "./storage.ts";
import { DATA_DIR, type MemberNode, memberAliases, peerUrl, type Topology } from "./topology.ts";

/** As which the engine is told to have ended, when it does not answer any more. */
const ENGINE_NAME = "docker engine";
const MEMBER_GRACE_MS = 3000;
const PROXY_GRACE_MS = 1000;
const HEAL_LIMIT_MS = 2000;
const LOGS_LIMIT_MS = 2000;

/** Ports on the engine's address. */
export interface PublishedPorts {
  readonly proxyApi: number;
  /** By member: through the proxy, and past it. */
  readonly client: ReadonlyMap<string, number>;
  readonly direct: ReadonlyMap<string, number>;
}

export interface DockerClusterOptions {
  readonly engine: Engine;
  readonly images: ClusterImages;
  readonly topology: Topology;
  /** So many of its members, the last ones, do not start with the others. Default: none. */
  readonly spares?: number;
  readonly runDir: string;
  readonly ports: Ports;
  readonly published: PublishedPorts;
  readonly connect: (url: string) => ProxyControl;
  /** The members' data directories are copied to <run>/data as tar files before they are removed. */
  readonly keepData: boolean;
  /** Absent: nobody will have to log in. */
  readonly logins?: Logins | undefined;
  readonly prng: Prng;
  /** Told what goes wrong in the end, when it is too late to fail. */
  readonly say: (text: string) => void;
}

/** What a member's container is made for. */
export interface MemberLife {
  readonly image: MemberImage;
  /** How often its data was thrown away. */
  readonly disks: number;
  /** Of all that belong to the cluster when it comes; with its first disk it founds the cluster with them. */
  readonly peerUrls: readonly string[];
}

interface Member {
  readonly place: MemberNode;
  readonly container: MemberContainer;
}

/** Members as containers (topology.ts). It owns everything labelled with its topology's id, and its ports, from its construction on. */
export class DockerCluster implements LaunchedCluster {
  readonly launched: this = this;
  readonly proxyUrl: string;
  readonly control: ProxyControl;
  readonly builds: ClusterBuilds;
  readonly logins: Logins | undefined;
  readonly disks: DockerDisks;
  readonly spares: readonly SpareMember[];
  /** Set by whoever launches it, once the proxy has said it. */
  proxyVersion = "";
  readonly #options: DockerClusterOptions;
  readonly #seats: Seats<MemberNode>;
  readonly #members: readonly Member[];
  readonly #proxyLog: LogFile;
  readonly #direct: MemberProbes;
  /** Make a member's container and start it. */
  readonly #makes = new Map<string, (life: MemberLife) => Promise<void>>();
  readonly #lives = new Map<string, MemberLife>();
  readonly #exitListeners: ((exit: MemberExit) => void)[] = [];
  readonly #startListeners: ((member: string, pid: number) => void)[] = [];
  #deaths: DieEventWatch | null = null;
  #stopping: Promise<void> | null = null;
  /** From now on no end of anything is a crash. */
  #ending = false;

  /** Nothing is there yet. */
  constructor(options: DockerClusterOptions) {
    this.#options = options;
    this.logins = options.logins;
    const { topology, published, images } = options;
    this.builds = {
      initial: images,
      others: images.others ?? new Map(),
      whyNoDiskFault: (trouble) => whyNoDiskFault(images, trouble),
    };
    this.disks = new DockerDisks(options.engine, topology.proxyContainer);
    this.proxyUrl = this.#url(published.proxyApi);
    this.control = options.connect(this.proxyUrl);
    this.#members = topology.members.map((place) => ({ place, container: this.#memberContainer(place) }));
    this.#proxyLog = this.#logFile(PROXY_NAME, topology.proxyContainer);
    this.#seats = new Seats(topology.members, options.spares);
    this.spares = this.#seats.spares.map((place) => ({ ...this.#endpointsOf(place), peerUrl: peerUrl(place) }));
    const belongs = (name: string): boolean => this.#seats.isTaken(name);
    const endpoints = [...published.direct].map(([name, port]) => [name, this.#url(port)] as const);
    this.#direct = new MemberProbes(new Map(endpoints), options.prng, { login: options.logins?.operator }, belongs);
  }

  /** Before the first container. */
  async listen(): Promise<void> {
    const { engine, topology } = this.#options;
    const died = (part: string, exitCode: number): void => {
      const member = this.#members.find(({ place }) => place.name === part);
      if (member !== undefined) member.container.died(exitCode);
      else {
        this.#proxyLog.follow();
        this.#emitExit({ member: part, ...exitOf(exitCode), planned: this.#ending, crashed: !this.#ending });
      }
    };
    this.#deaths = await watchDieEvents(engine, topology.id, died, () => {
      if (!this.#ending)
        this.#emitExit({ member: ENGINE_NAME, code: null, signal: null, planned: false, crashed: true });
    });
  }

  /** A spare's container is made when it joins. */
  async startMember(name: string, make: (life: MemberLife) => Promise<void>): Promise<void> {
    const life = { image: this.#options.images, disks: 0, peerUrls: this.#seats.founders.map(peerUrl) };
    this.#makes.set(name, make);
    this.#lives.set(name, life);
    if (this.#seats.isTaken(name)) await this.#member(name).container.startFirst(() => make(life));
  }

  async startProxy(start: () => Promise<void>): Promise<void> {
    await start();
    this.#proxyLog.follow();
  }

  /** Its log is complete after its end. Does not wait for one that goes on. */
  async logOf(name: string): Promise<string> {
    const log = this.#members.find(({ place }) => place.name === name)?.container.log ?? this.#proxyLog;
    await Promise.race([log.ended, delay(LOGS_LIMIT_MS, undefined, { ref: false })]);
    return log.path;
  }

  get members(): readonly ClusterMember[] {
    const seated = this.#members.filter(({ place }) => this.#seats.isTaken(place.name));
    return seated.map(({ place, container }) => ({
      ...this.#endpointsOf(place),
      pid: container.pid,
      hasCrashed: container.hasCrashed,
      dataDir: memberDataDir(this.#options.runDir, place.name),
    }));
  }

  /** What the members' data lies on, measured in the first one. */
  async storage(): Promise<StorageEnvironment> {
    const { engine, topology } = this.#options;
    return await inspectStorage(engine, (topology.members[0] as MemberNode).objectName, DATA_DIR);
  }

  leader(): ReturnType<Cluster["leader"]> {
    return this.#direct.leader();
  }

  revisions(): ReturnType<Cluster["revisions"]> {
    return this.#direct.revisions();
  }

  appliedIndexes(): ReturnType<Cluster["appliedIndexes"]> {
    return this.#direct.appliedIndexes();
  }

  servesLinearizable(member: string, timeoutMs: number): Promise<boolean> {
    return this.#direct.servesLinearizable(member, timeoutMs);
  }

  servesUnauthenticated(): ReturnType<Cluster["servesUnauthenticated"]> {
    return this.#direct.servesUnauthenticated();
  }

  hashes(revision: number): ReturnType<Cluster["hashes"]> {
    return this.#direct.hashes(revision);
  }

  usage(): ReturnType<Cluster["usage"]> {
    return this.#direct.usage();
  }

  onExit(listener: (exit: MemberExit) => void): void {
    this.#exitListeners.push(listener);
  }

  onStart(listener: (member: string, pid: number) => void): void {
    this.#startListeners.push(listener);
  }

  logFile(member: string): string {
    return memberLogFile(this.#options.runDir, member);
  }

  allowCrash(member: string, may: boolean): void {
    this.#member(member).container.crashAllowed = may;
  }

  expectRemoval(spare: string): void {
    this.#member(spare).container.removalExpected = true;
  }

  async removeSpare(spare: string): Promise<void> {
    this.#seats.vacate(spare);
    await this.terminate(spare);
    this.#member(spare).container.removalExpected = false;
  }

  async kill(member: string): Promise<void> {
    await this.#member(member).container.kill();
  }

  /** SIGTERM, so that it ends in order; it stays down until `restart`. */
  async terminate(member: string): Promise<void> {
    await this.#member(member).container.terminate(TERMINATE_LIMIT_MS);
  }

  async setTarget(member: string, target: string | null): Promise<string> {
    const { images } = this.#options;
    const image = target === null ? images : images.others?.get(target);
    if (image === undefined) throw new Error(`the cluster was launched without ${target}`);
    await this.#change(member, { image });
    return image.label;
  }

  async prepareToJoin(member: string, peerUrls: readonly string[]): Promise<void> {
    await this.#change(member, { disks: (this.#lives.get(member)?.disks ?? 0) + 1, peerUrls });
    this.#seats.take(member);
  }

  /** From its next start on. */
  async #change(member: string, change: Partial<MemberLife>): Promise<void> {
    const before = this.#lives.get(member) as MemberLife;
    const life = { ...before, ...change };
    this.#lives.set(member, life);
    await this.#member(member).container.replace(async () => await this.#makes.get(member)?.(life));
  }

  async restart(member: string): Promise<void> {
    const { container } = this.#member(member);
    await container.kill();
    await container.start();
  }

  async pause(member: string): Promise<void> {
    await this.#member(member).container.pause();
  }

  async resume(member: string): Promise<void> {
    await this.#member(member).container.resume();
  }

  async isPaused(member: string): Promise<boolean> {
    const { State } = await this.#container(this.#member(member).place.objectName).inspect(withTimeout());
    return State.Paused;
  }

  /** Takes its network from a member, as when its cable is pulled: from peers, clients and probes alike. */
  async disconnect(member: string): Promise<void> {
    const { objectName: object } = this.#member(member).place;
    const request = { Container: object, Force: true, ...withTimeout() };
    await this.#options.engine.dockerode.getNetwork(object).disconnect(request);
  }

  async reconnect(member: string): Promise<void> {
    const { place } = this.#member(member);
    const { objectName: object } = place;
    // Neither its name nor its published ports outlive a disconnection; the ports come back by themselves.
    const request = { Container: object, EndpointConfig: { Aliases: [...memberAliases(place)] }, ...withTimeout() };
    await this.#options.engine.dockerode.getNetwork(object).connect(request);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  /** A process of its own does it: the one who asks is about to exit, and the engine is asked over a socket. */
  killAll(): void {
    this.#end();
    const program = fileURLToPath(new URL("./remove-main.js", import.meta.url));
    const child = spawn(process.execPath, [program, this.#options.topology.id], { detached: true, stdio: "ignore" });
    child.on("error", () => undefined);
    child.unref();
  }

  /** For a launch that failed: `starting` settles when nothing new can come into being. */
  async discard(starting: Promise<unknown>): Promise<void> {
    this.#stopping ??= (async () => {
      this.#end();
      await this.#remove();
      await starting;
      await this.#remove();
      await this.#close();
    })();
    await this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#end();
    const { engine, topology, keepData } = this.#options;
    // A heal that hangs must not keep anything alive; stopping the proxy ends its request.
    const healed = this.control.reset().catch(() => undefined);
    await Promise.race([healed, delay(HEAL_LIMIT_MS, undefined, { ref: false })]);
    await Promise.allSettled(this.#members.map(({ container }) => container.stop(MEMBER_GRACE_MS)));
    const proxy = engine.dockerode.getContainer(topology.proxyContainer);
    await proxy.stop({ t: Math.ceil(PROXY_GRACE_MS / 1000), ...withTimeout() }).catch(() => undefined);
    await Promise.all([...this.#members.map(({ place }) => place.name), PROXY_NAME].map((name) => this.logOf(name)));
    // A spare that never joined has no container.
    const stored = topology.members.filter(({ name }) => this.#seats.isTaken(name) || this.#lives.get(name)?.disks);
    if (keepData) await Promise.all(stored.map((place) => this.#saveData(place)));
    await this.#remove();
    await this.#close();
  }

  #end(): void {
    this.#ending = true;
    for (const { container } of this.#members) container.abandon();
  }

  async #remove(): Promise<void> {
    const { engine, topology, say } = this.#options;
    try {
      await removeCluster(engine, topology.id);
    } catch (error) {
      say(`containers of this run are left in the engine, the next start tries again: ${engineErrorText(error)}`);
    }
  }

  async #close(): Promise<void> {
    this.#deaths?.close();
    this.#direct.close();
    await this.#options.ports.close();
  }

  async #saveData({ name, objectName: object }: MemberNode): Promise<void> {
    const { engine, runDir, say } = this.#options;
    const file = `${memberDataDir(runDir, name)}.tar`;
    try {
      makeDirectories(join(file, ".."));
      const archive = await engine.dockerode.getContainer(object).getArchive({ path: DATA_DIR });
      await pipeline(archive as Readable, createWriteStream(file));
    } catch (error) {
      say(`the data of ${name} could not be kept: ${engineErrorText(error)}`);
    }
  }

  #memberContainer(place: MemberNode): MemberContainer {
    const { name, objectName: object } = place;
    return new MemberContainer({
      member: name,
      container: this.#container(object),
      log: this.#logFile(name, object),
      clock: nodeClock,
      started: (pid) => {
        for (const listener of this.#startListeners) listener(name, pid);
      },
      exited: (exit) => this.#emitExit(exit),
    });
  }

  /** By name: known before it is there. */
  #container(name: string): EngineContainer {
    return this.#options.engine.dockerode.getContainer(name);
  }

  #logFile(name: string, container: string): LogFile {
    const { engine, runDir } = this.#options;
    return new LogFile(memberLogFile(runDir, name), this.#container(container), engine.dockerode.modem);
  }

  #endpointsOf({ name }: MemberNode): Omit<SpareMember, "peerUrl"> {
    const { client, direct } = this.#options.published;
    const [proxied, past] = [client.get(name) as number, direct.get(name) as number];
    return { name, clientEndpoint: this.#url(proxied), directClientEndpoint: this.#url(past) };
  }

  #url(port: number): string {
    return `http://${this.#options.engine.address}:${port}`;
  }

  #emitExit(exit: MemberExit): void {
    for (const listener of this.#exitListeners) listener(exit);
  }

  #member(name: string): Member {
    const member = this.#members.find(({ place }) => place.name === name);
    if (member === undefined) throw new Error(`the cluster has no member ${name}`);
    return member;
  }
}
