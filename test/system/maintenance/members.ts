/** Three members as processes with data that last: killed, started again, replaced; and their data kept when something was lost. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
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
import { removeOnExit } from "../../support/resources.ts";
import { MEMBERS, type Story } from "./steps.ts";

const ETCDCTL = fileURLToPath(new URL("../../../src/etcdctl/main.js", import.meta.url));
export const QUOTA_BYTES: number = 32 * 1024 * 1024;
/** Of what a member said last. */
const LINES = 5;
/** Of a client's request, all its attempts included: longer than everybody needs to start. */
const TIMEOUT_MS = 10_000;

export class Members {
  /** Asks any of them. */
  readonly client: EtcdClient;
  readonly folder: string;
  readonly #endings: Cleanups;
  readonly #removeFolder: () => void;
  readonly #ports: readonly number[];
  readonly #flags: readonly string[];
  readonly #servers: ServerProcess[];
  /** Each asks its member only. */
  readonly #clients: readonly EtcdClient[];

  private constructor(ports: readonly number[], folder: string, endings: Cleanups, story: Story) {
    this.#ports = ports;
    this.folder = folder;
    this.#endings = endings;
    this.#removeFolder = removeOnExit(folder);
    const { snapshotCount, catchUpEntries } = story;
    const log = [`--snapshot-count=${snapshotCount}`, `--snapshot-catchup-entries=${catchUpEntries}`];
    this.#flags = [...log, `--quota-backend-bytes=${QUOTA_BYTES}`];
    this.#servers = this.names.map((_, member) => this.#serverOf(member, "new"));
    const endpoints = this.#servers.map(({ endpoint }) => endpoint);
    this.client = clientOf(endpoints, false);
    this.#clients = endpoints.map((endpoint) => clientOf([endpoint], true));
  }

  /** `end` or `keep` ends them. */
  static async start(story: Story): Promise<Members> {
    const endings = new Cleanups();
    const ports = await freePorts(endings, 2 * MEMBERS);
    const members = new Members(ports, mkdtempSync(join(tmpdir(), "faultline-maintenance-")), endings, story);
    for (const server of members.#servers) server.start();
    return members;
  }

  get names(): readonly string[] {
    return Array.from({ length: MEMBERS }, (_, member) => `n${member + 1}`);
  }

  /** Asks one member only. */
  at(member: number): EtcdClient {
    return this.#clients[member] as EtcdClient;
  }

  /** Those that ended by themselves, how, and what each said last; null: none did. */
  get crashed(): string | null {
    const ended = this.#servers.flatMap(({ unexpectedExit: ending, log }, member) =>
      ending === null
        ? []
        : [[`${this.names[member]} ended by ${ending}:`, ...log.trimEnd().split("\n").slice(-LINES)].join("\n  ")],
    );
    return ended.length === 0 ? null : ended.join("\n");
  }

  async kill(member: number): Promise<void> {
    await this.#server(member).kill("SIGKILL");
  }

  start(member: number): void {
    this.#server(member).start();
  }

  /** Resolves when each serves linearizable reads, with room in its store or without. */
  async ready(): Promise<void> {
    const serves = async (member: number): Promise<void> => {
      if (this.crashed !== null) throw new Error(this.crashed);
      await this.at(member).kv.range({ key: Buffer.from("any") });
    };
    await Promise.all(this.names.map((name, member) => insist(`${name} serves`, () => serves(member))));
  }

  /** Its data are lost: it leaves the cluster, and another of its name joins with nothing. */
  async replace(member: number): Promise<void> {
    await this.kill(member);
    rmSync(this.#folderOf(member), { recursive: true });
    const { cluster } = this.client;
    const url = this.#peerUrl(member);
    await insist(`${this.names[member]} is removed`, async () => {
      const { members } = await cluster.memberList();
      const lost = members.find(({ peerUrls }) => peerUrls.includes(url));
      if (lost !== undefined) await cluster.memberRemove(lost.id);
    });
    await insist(`${this.names[member]} is added`, async () => {
      const { members } = await cluster.memberList();
      if (!members.some(({ peerUrls }) => peerUrls.includes(url))) await cluster.memberAdd({ peerUrls: [url] });
    });
    this.#servers[member] = this.#serverOf(member, "existing");
    this.start(member);
  }

  /** The data of all are lost: they begin anew with what a backup holds. */
  async restore(backup: string): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.kill("SIGKILL")));
    const one = async (name: string, member: number): Promise<void> => {
      rmSync(this.#folderOf(member), { recursive: true });
      const server = this.#serverOf(member, "new");
      const whose = [`--name=${name}`, `--initial-advertise-peer-urls=${this.#peerUrl(member)}`];
      const where = [`--data-dir=${server.dataDirectory}`, `--initial-cluster=${this.#cluster}`];
      await promisify(execFile)(process.execPath, [ETCDCTL, "snapshot", "restore", backup, ...whose, ...where]);
      this.#servers[member] = server;
      server.start();
    };
    await Promise.all(this.names.map(one));
  }

  async end(): Promise<void> {
    await this.#stop();
    this.#removeFolder();
  }

  /** Ends them and leaves their data, with what they said last, in the folder that is returned. */
  async keep(): Promise<string> {
    for (const [member, server] of this.#servers.entries()) {
      // Of one that was being replaced it is gone.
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
    await this.#endings.run();
  }

  #server(member: number): ServerProcess {
    return this.#servers[member] as ServerProcess;
  }

  #serverOf(member: number, state: "new" | "existing"): ServerProcess {
    const folder = this.#folderOf(member);
    mkdirSync(folder);
    return new ServerProcess(this.#endings, {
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
 * An operator's request, made again when it was refused or not answered, as while a leader is elected. It must be one that may happen
 * twice.
 */
export async function insist<Answer>(what: string, ask: () => Promise<Answer>): Promise<Answer> {
  let answer: { readonly value: Answer } | null = null;
  let refusal = "";
  await eventually(
    async () => {
      try {
        answer = { value: await ask() };
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error;
        refusal = error.message;
      }
      return answer !== null;
    },
    () => `${what}; the last answer: ${refusal}`,
  );
  return (answer as unknown as { readonly value: Answer }).value;
}

function clientOf(endpoints: readonly string[], pinned: boolean): EtcdClient {
  const options = { network: nodeStreams, clock: nodeClock, prng: new Prng(1), timeoutMs: TIMEOUT_MS };
  return new EtcdClient({ ...options, endpoints, pinned });
}
