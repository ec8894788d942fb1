/**
 * A cluster of three member processes with persistent data, which can be killed, restarted, replaced and restored. The
 * data directories can be kept after a failure.
 */

import { execFile } from "node:child_process";
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { Cleanups } from "../../support/owner.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { MEMBERS, type Scenario } from "./steps.ts";

const ETCDCTL = fileURLToPath(new URL("../../../src/etcdctl/main.js", import.meta.url));
export const QUOTA_BYTES: number = 32 * 1024 * 1024;
/** The number of log lines shown for a crashed member. */
const LOG_LINES = 5;
/** Timeout for a client request including its retries. It is longer than a restart of the whole cluster. */
const TIMEOUT_MS = 10_000;

export class Members {
  /** A client that may use any member. */
  readonly client: EtcdClient;
  readonly folder: string;
  readonly #cleanups: Cleanups;
  readonly #ports: readonly number[];
  readonly #flags: readonly string[];
  readonly #servers: ServerProcess[];
  /** One pinned client per member. */
  readonly #clients: readonly EtcdClient[];

  private constructor(ports: readonly number[], folder: string, cleanups: Cleanups, scenario: Scenario) {
    this.#ports = ports;
    this.folder = folder;
    this.#cleanups = cleanups;
    const { snapshotCount, catchUpEntries } = scenario;
    const log = [`--snapshot-count=${snapshotCount}`, `--snapshot-catchup-entries=${catchUpEntries}`];
    this.#flags = [...log, `--quota-backend-bytes=${QUOTA_BYTES}`];
    this.#servers = this.names.map((_, member) => this.#serverOf(member, "new"));
    const endpoints = this.#servers.map(({ endpoint }) => endpoint);
    this.client = clientOf(endpoints, false);
    this.#clients = endpoints.map((endpoint) => clientOf([endpoint], true));
  }

  /** Starts the cluster. The caller must stop it with `end` or `keep`. */
  static async start(scenario: Scenario): Promise<Members> {
    const cleanups = new Cleanups();
    const ports = await freePorts(cleanups, 2 * MEMBERS);
    const members = new Members(ports, temporaryFolder(), cleanups, scenario);
    for (const server of members.#servers) server.start();
    return members;
  }

  get names(): readonly string[] {
    return Array.from({ length: MEMBERS }, (_, member) => `n${member + 1}`);
  }

  /** Returns the client that is pinned to the member. */
  at(member: number): EtcdClient {
    return this.#clients[member] as EtcdClient;
  }

  /** Describes the members that exited unexpectedly, with their last log lines. Null if none did. */
  get crashed(): string | null {
    const ended = this.#servers.flatMap(({ unexpectedExit, log }, member) =>
      unexpectedExit === null
        ? []
        : [
            [
              `${this.names[member]} exited with ${unexpectedExit}:`,
              ...log.trimEnd().split("\n").slice(-LOG_LINES),
            ].join("\n  "),
          ],
    );
    return ended.length === 0 ? null : ended.join("\n");
  }

  async kill(member: number): Promise<void> {
    await this.#server(member).kill("SIGKILL");
  }

  start(member: number): void {
    this.#server(member).start();
  }

  /** Waits until every member serves linearizable reads, which it does even under a NOSPACE alarm. */
  async ready(): Promise<void> {
    const serves = async (member: number): Promise<void> => {
      if (this.crashed !== null) throw new Error(this.crashed);
      await this.at(member).kv.range({ key: Buffer.from("any") });
    };
    await Promise.all(this.names.map((name, member) => retry(`${name} serves`, () => serves(member))));
  }

  /**
   * Simulates a lost disk: deletes the member's data, removes it from the cluster and adds an empty member of the same
   * name.
   */
  async replace(member: number): Promise<void> {
    await this.kill(member);
    rmSync(this.#folderOf(member), { recursive: true });
    const { cluster } = this.client;
    const url = this.#peerUrl(member);
    await retry(`${this.names[member]} is removed`, async () => {
      const { members } = await cluster.memberList();
      const lost = members.find(({ peerUrls }) => peerUrls.includes(url));
      if (lost !== undefined) await cluster.memberRemove(lost.id);
    });
    await retry(`${this.names[member]} is added`, async () => {
      const { members } = await cluster.memberList();
      if (!members.some(({ peerUrls }) => peerUrls.includes(url))) await cluster.memberAdd({ peerUrls: [url] });
    });
    this.#servers[member] = this.#serverOf(member, "existing");
    this.start(member);
  }

  /** Deletes the data of all members and restores the cluster from a backup. */
  async restore(backup: string): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.kill("SIGKILL")));
    const one = async (name: string, member: number): Promise<void> => {
      rmSync(this.#folderOf(member), { recursive: true });
      const server = this.#serverOf(member, "new");
      const identity = [`--name=${name}`, `--initial-advertise-peer-urls=${this.#peerUrl(member)}`];
      const location = [`--data-dir=${server.dataDirectory}`, `--initial-cluster=${this.#cluster}`];
      await promisify(execFile)(process.execPath, [ETCDCTL, "snapshot", "restore", backup, ...identity, ...location]);
      this.#servers[member] = server;
      server.start();
    };
    await Promise.all(this.names.map(one));
  }

  async end(): Promise<void> {
    await this.#stop();
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** Stops the members and keeps their data and logs. Returns the folder that holds them. */
  async keep(): Promise<string> {
    for (const [member, server] of this.#servers.entries()) {
      // The folder is missing if the member was being replaced.
      mkdirSync(this.#folderOf(member), { recursive: true });
      writeFileSync(join(this.#folderOf(member), "log.txt"), server.log);
    }
    for (const member of this.names.keys()) await this.kill(member);
    const kept = `${this.folder}-kept`;
    renameSync(this.folder, kept);
    await this.end();
    return kept;
  }

  async #stop(): Promise<void> {
    for (const client of [this.client, ...this.#clients]) client.close();
    await this.#cleanups.run();
  }

  #server(member: number): ServerProcess {
    return this.#servers[member] as ServerProcess;
  }

  #serverOf(member: number, state: "new" | "existing"): ServerProcess {
    const folder = this.#folderOf(member);
    mkdirSync(folder);
    return new ServerProcess(this.#cleanups, {
      name: this.names[member] as string,
      cluster: this.#cluster,
      clientPort: this.#ports[member] as number,
      peerPort: this.#ports[MEMBERS + member] as number,
      flags: [...this.#flags, `--initial-cluster-state=${state}`],
      folder,
    });
  }

  get #cluster(): string {
    return this.names.map((name, member) => `${name}=${this.#peerUrl(member)}`).join();
  }

  #folderOf(member: number): string {
    return join(this.folder, this.names[member] as string);
  }

  #peerUrl(member: number): string {
    return `http://127.0.0.1:${this.#ports[MEMBERS + member]}`;
  }
}

/**
 * Retries an operator's request until it succeeds, for example across a leader election. The request must be
 * idempotent.
 */
export async function retry<Response>(what: string, request: () => Promise<Response>): Promise<Response> {
  let response: { readonly value: Response } | null = null;
  let lastError = "";
  await eventually(
    async () => {
      try {
        response = { value: await request() };
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error;
        lastError = error.message;
      }
      return response !== null;
    },
    () => `${what}; last error: ${lastError}`,
  );
  return (response as unknown as { readonly value: Response }).value;
}

function clientOf(endpoints: readonly string[], pinned: boolean): EtcdClient {
  const options = { network: nodeStreams, clock: nodeClock, prng: new Prng(1), timeoutMs: TIMEOUT_MS };
  return new EtcdClient({ ...options, endpoints, pinned });
}
