/**
 * Launches the clusters that benchmarks measure: etcd-ts or Go etcd processes that connect directly, without proxies.
 */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcConnection } from "../../../src/grpc/connection.ts";
import { ProbedCluster } from "../../../src/harness/cluster/probed-cluster.ts";
import type { GoEtcd } from "../../../src/harness/targets/go-etcd-version.ts";
import { freePorts, type ServerOptions, ServerProcess } from "../../support/etcd-server.ts";
import { Cleanups, type Owner } from "../../support/owner.ts";
import { EVENT_METER } from "./metered-process.ts";
import type { Pauses } from "./pause-meter.ts";

const PAUSE_METER = new URL("./pause-meter.js", import.meta.url).href;
const READY_TIMEOUT_MS = 300_000;
const POLL_MS = 10;
/** The unit of CPU time in /proc (USER_HZ). */
const TICK_SECONDS = 0.01;
/** The backend quota, raised so that no benchmark hits the default of 2 GiB. */
const QUOTA_BYTES = 8 * 1024 ** 3;

/** An etcd-ts, by default this package's, or a Go etcd to compare it with. */
export type BenchServer = ({ readonly kind: "ts"; readonly main?: string } | ({ readonly kind: "etcd" } & GoEtcd)) & {
  /** The CPUs that its members may use, as a list for `taskset`. Default: all. */
  readonly cpus?: string | undefined;
};

export interface ClusterOptions {
  readonly program: BenchServer;
  readonly members: number;
  readonly flags?: readonly string[];
  /** Gives each member its own session, as faultline and service managers do. Linux shares the CPU by session. */
  readonly hasOwnSessions?: boolean;
  /** etcd-ts only: preload the pause meter for `BenchMember.pauses`. "where" also profiles the pauses. */
  readonly pauses?: "no" | "how-long" | "where";
  /** etcd-ts only: preload the event meter. */
  readonly countsEvents?: boolean;
  /** etcd-ts only: each member writes a CPU profile into this folder when it stops. */
  readonly profileDir?: string | null;
}

/** A server process with accessors for its resource usage. */
export class BenchMember extends ServerProcess {
  readonly name: string;
  readonly port: number;
  readonly #main: string | undefined;

  constructor(owner: Owner, options: ServerOptions & { readonly name: string; readonly main?: string | undefined }) {
    super(owner, options);
    this.#main = options.main;
    this.name = options.name;
    this.port = options.clientPort;
  }

  override get process(): ChildProcess {
    return super.process;
  }

  override start(): void {
    super.start([], this.#main);
  }

  /** Waits until the member serves requests. The default timeout allows for loading a large store. */
  override ready(timeoutMs: number = READY_TIMEOUT_MS): Promise<void> {
    return super.ready(timeoutMs);
  }

  /** User plus system CPU time since the process started. */
  cpuSeconds(): number {
    // Skip the command name, which is in parentheses and may contain any character.
    const fields = this.#proc("stat")
      .replace(/^.*\) /s, "")
      .split(" ");
    return (Number(fields[11]) + Number(fields[12])) * TICK_SECONDS;
  }

  /** The current resident set size, and the part of it that is not file-backed. */
  memory(): { readonly residentBytes: number; readonly anonymousBytes: number } {
    const status = this.#proc("status");
    const field = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, "m").exec(status)?.[1]) * 1024;
    return { residentBytes: field("VmRSS"), anonymousBytes: field("RssAnon") };
  }

  /** Scrapes /metrics once. The returned lookup sums a metric over its labels, and gives null for an unknown name. */
  async metrics(): Promise<(name: string) => number | null> {
    const text = await (await fetch(`${this.clientUrl}/metrics`)).text();
    return (name) => {
      const found = [...text.matchAll(new RegExp(`^${name}(?:\\{[^}]*\\})?\\s+(\\S+)$`, "gm"))];
      return found.length === 0 ? null : found.reduce((sum, [, value]) => sum + Number(value), 0);
    };
  }

  /** Returns the pause meter's report since the previous call. */
  async pauses(): Promise<Pauses> {
    const reply = once(this.process, "message");
    this.process.send("pauses");
    const [pauses] = (await reply) as [Pauses];
    return pauses;
  }

  /** Opens a gRPC connection, which the caller must close. */
  async connect(): Promise<GrpcConnection> {
    const stream = nodeStreams.connect({ host: "127.0.0.1", port: this.port });
    const connection = new GrpcConnection(stream, { clock: nodeClock });
    await new Promise<void>((resolve, reject) => {
      connection.onReady(resolve);
      connection.onClosed((error) => reject(error ?? new Error("closed before it was open")));
    });
    return connection;
  }

  #proc(file: string): string {
    return readFileSync(`/proc/${this.process.pid}/${file}`, "utf8");
  }
}

class MemberProbes extends ProbedCluster {
  readonly members: readonly BenchMember[];

  constructor(members: readonly BenchMember[]) {
    super(new Map(members.map(({ name, clientUrl }) => [name, clientUrl])), new Prng(1), {});
    this.members = members;
  }

  close(): void {
    this.closeProbes();
  }
}

/** Owns the members' processes, ports and data until `stop` is called or this process exits, including by a signal. */
export class BenchCluster {
  readonly members: readonly BenchMember[];
  readonly #endings: Cleanups;
  readonly #isProfiled: boolean;
  readonly #probes: MemberProbes;

  /** Resolves when every member serves requests. */
  static async start(options: ClusterOptions): Promise<BenchCluster> {
    const endings = new Cleanups();
    const members = await makeMembers(options, endings);
    const cluster = new BenchCluster(members, endings, options.profileDir != null);
    try {
      for (const member of members) member.start();
      await Promise.all(members.map((member) => member.ready()));
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  private constructor(members: readonly BenchMember[], endings: Cleanups, isProfiled: boolean) {
    this.members = members;
    this.#endings = endings;
    this.#isProfiled = isProfiled;
    this.#probes = new MemberProbes(members);
  }

  async leader(): Promise<BenchMember> {
    for (;;) {
      const leader = await this.#probes.leader();
      const member = this.members.find(({ name }) => name === leader?.member);
      if (member !== undefined) return member;
      await delay(POLL_MS);
    }
  }

  /** The revision that each member has applied, or null for a member that does not respond. */
  revisions(): Promise<Readonly<Record<string, number | null>>> {
    return this.#probes.revisions();
  }

  cpuSeconds(): number {
    return this.members.reduce((sum, member) => sum + member.cpuSeconds(), 0);
  }

  async stop(): Promise<void> {
    this.#probes.close();
    // A process writes its CPU profile only if it exits gracefully.
    if (this.#isProfiled) await Promise.all(this.members.map((member) => member.kill("SIGTERM")));
    await this.#endings.run();
  }
}

async function makeMembers(options: ClusterOptions, owner: Owner): Promise<readonly BenchMember[]> {
  const { program, members, flags = [], pauses = "no", profileDir = null } = options;
  const ports = await freePorts(owner, 2 * members);
  const names = Array.from({ length: members }, (_, i) => `n${i + 1}`);
  const cluster = names.map((name, i) => `${name}=http://127.0.0.1:${ports[members + i]}`).join(",");
  const nodeArgs = [
    ...(pauses === "no" ? [] : ["--import", pauses === "where" ? `${PAUSE_METER}?where` : PAUSE_METER]),
    ...(options.countsEvents === true ? ["--import", EVENT_METER] : []),
    ...(profileDir === null ? [] : ["--cpu-prof", "--cpu-prof-dir", profileDir]),
  ];
  const launcher = [
    ...(options.hasOwnSessions === true ? ["setsid"] : []),
    ...(program.cpus === undefined ? [] : ["taskset", "--cpu-list", program.cpus]),
  ];
  return names.map((name, i) => {
    return new BenchMember(owner, {
      ...(program.kind === "ts" ? { nodeArgs, main: program.main } : { kind: "etcd", binary: program.binary }),
      launcher,
      name,
      cluster,
      clientPort: ports[i] as number,
      peerPort: ports[members + i] as number,
      flags: [`--quota-backend-bytes=${QUOTA_BYTES}`, "--log-level=warn", ...flags],
    });
  });
}
