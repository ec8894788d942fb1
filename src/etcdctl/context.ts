import type { Prng } from "../base/prng.ts";
import { EtcdClient } from "../client/client.ts";
import type { Credentials } from "../client/credentials.ts";
import { withDefaultScheme } from "../client/endpoints.ts";
import type { Clock } from "../env/clock.ts";
import type { StreamNetwork } from "../env/streams.ts";
import { badArguments, CommandError, ExitCode } from "./errors.ts";
import type { TlsFlags } from "./tls.ts";

/** Of a backup: etcd's hash of it, its newest revision, how many keys there are at that, and the size of the database. */
export interface BackupSummary {
  readonly hash: number;
  readonly revision: number;
  readonly keys: number;
  readonly bytes: number;
}

export interface RestoreOptions {
  /** By the names of the server's flags. */
  readonly flags: Map<string, readonly string[]>;
  readonly skipHashCheck: boolean;
  /** 0: not at all. */
  readonly bumpRevision: number;
}

/** Everything outside that a command touches, but for the files it is told to. */
export interface World {
  /** Of the program, for its help. */
  readonly name: string;
  readonly network: StreamNetwork;
  /** Throws an error that says which file cannot be used. */
  secureNetwork(tls: TlsFlags): StreamNetwork;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly stdin: AsyncIterable<Uint8Array>;
  /** A line that nobody sees being typed. */
  askPassword(prompt: string): Promise<string>;
  /** Runs a program with more in its environment; resolves with its exit code. */
  run(command: readonly string[], environment: Readonly<Record<string, string>>): Promise<number>;
  /** Somebody wants this program to end. From the first call on it has to end by itself. */
  whenInterrupted(): Promise<void>;
  /** Looks into a backup's file. Rejects with an error that says why it cannot. */
  readBackup(path: string): Promise<BackupSummary>;
  /** Makes a data directory of it; also rejects with an error that says why it cannot. */
  restoreBackup(
    path: string,
    options: RestoreOptions,
  ): Promise<{ readonly dataDir: string; readonly revision: number }>;
  out(data: string | Uint8Array): void;
  error(text: string): void;
}

export interface GlobalFlags {
  readonly endpoints: readonly string[];
  readonly commandTimeoutMs: number;
  readonly dialTimeoutMs: number;
  /** Only one that the command knows. */
  readonly format: "simple" | "json" | "fields" | "protobuf" | "table";
  readonly hex: boolean;
  /** Null: only https endpoints are asked with TLS. */
  readonly tls: TlsFlags | null;
}

const NO_FILES: TlsFlags = { cacert: "", cert: "", key: "", isUnchecked: false };

/** What a command works with. */
export class Context {
  readonly world: World;
  readonly flags: GlobalFlags;
  readonly #user: { readonly user?: Credentials };
  readonly #clients: EtcdClient[] = [];

  /** `user`: who logs in; null: nobody. */
  constructor(world: World, flags: GlobalFlags, user: Credentials | null) {
    this.world = world;
    this.flags = flags;
    this.#user = user === null ? {} : { user };
  }

  /** A client of the given endpoints, all by default; it lives until the command ends. */
  client(endpoints: readonly string[] = this.flags.endpoints): EtcdClient {
    const { network, clock, prng } = this.world;
    const { commandTimeoutMs: timeoutMs, dialTimeoutMs, tls } = this.flags;
    const urls = endpoints.map((text) => (tls === null ? text : withDefaultScheme(text, "https")));
    const secure = urls.some((url) => /^https:/i.test(url)) && { secureNetwork: this.#secureNetwork() };
    const limits = { timeoutMs, dialTimeoutMs };
    const client = new EtcdClient({ endpoints: urls, network, ...secure, clock, prng, ...limits, ...this.#user });
    this.#clients.push(client);
    return client;
  }

  #secureNetwork(): StreamNetwork {
    try {
      return this.world.secureNetwork(this.flags.tls ?? NO_FILES);
    } catch (error) {
      throw badArguments((error as Error).message);
    }
  }

  line(...parts: readonly (string | Uint8Array)[]): void {
    for (const part of parts) this.world.out(part);
    this.world.out("\n");
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}

/** All of standard input as bytes. */
export async function readAll(stdin: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of stdin) chunks.push(chunk);
  return new Uint8Array(Buffer.concat(chunks));
}

/** Standard input line by line; the end of the input ends the command, as etcdctl does. */
export class Lines {
  readonly #lines: AsyncIterator<string>;

  constructor(stdin: AsyncIterable<Uint8Array>) {
    this.#lines = splitLines(stdin);
  }

  async next(): Promise<string> {
    const result = await this.#lines.next();
    if (result.done) throw new CommandError(ExitCode.INVALID_INPUT, "EOF");
    return result.value;
  }
}

async function* splitLines(stdin: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  const decode = (chunk: Uint8Array): string => {
    try {
      return decoder.decode(chunk, { stream: true });
    } catch {
      throw new CommandError(ExitCode.INVALID_INPUT, "standard input is not UTF-8");
    }
  };
  let rest = "";
  for await (const chunk of stdin) {
    const lines = (rest + decode(chunk)).split("\n");
    rest = lines.pop() as string;
    yield* lines;
  }
}
