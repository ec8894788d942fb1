/** What a command runs with: the injected I/O (`World`), the global flags, and its clients. */
import type { Prng } from "../base/prng.ts";
import { EtcdClient } from "../client/client.ts";
import type { Credentials } from "../client/credentials.ts";
import { withDefaultScheme } from "../client/endpoints.ts";
import type { Clock } from "../env/clock.ts";
import type { StreamNetwork } from "../env/streams.ts";
import { badArguments, CommandError, ExitCode } from "./errors.ts";
import type { TlsFlags } from "./tls.ts";

/**
 * The result of `snapshot status`: etcd's hash, the latest revision, the number of keys at it, and the database size.
 */
export interface BackupSummary {
  readonly hash: number;
  readonly revision: number;
  readonly keys: number;
  readonly bytes: number;
}

export interface RestoreOptions {
  /** Values for the server's flags, by flag name. */
  readonly flags: Map<string, readonly string[]>;
  readonly skipHashCheck: boolean;
  /** The amount to add to the latest revision; 0 for none. */
  readonly bumpRevision: number;
}

/** All I/O that commands use, except for the files named in their arguments. node.ts has the real one. */
export interface World {
  /** The program name to show in help. */
  readonly name: string;
  readonly network: StreamNetwork;
  /**
   * The TLS network for these flags. Throws an error that names the file if a certificate, key or CA bundle is
   * unusable.
   */
  secureNetwork(tls: TlsFlags): StreamNetwork;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly stdin: AsyncIterable<Uint8Array>;
  /** Prompts for a line without echoing it. */
  askPassword(prompt: string): Promise<string>;
  /** Runs a program with additional environment variables, and resolves with its exit code. */
  run(command: readonly string[], environment: Readonly<Record<string, string>>): Promise<number>;
  /** Resolves on SIGINT or SIGTERM. Calling this replaces the default handling, so the command must then exit. */
  whenInterrupted(): Promise<void>;
  /** Summarizes a snapshot file. Rejects with a message for the user. */
  readBackup(path: string): Promise<BackupSummary>;
  /** Restores a snapshot file into a new data directory. Rejects with a message for the user. */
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
  /** The `--write-out` format, already checked to be one that the command supports. */
  readonly format: "simple" | "json" | "fields" | "protobuf" | "table";
  readonly hex: boolean;
  /** The TLS flags; null if none was given, in which case only https endpoints use TLS. */
  readonly tls: TlsFlags | null;
}

const NO_FILES: TlsFlags = { cacert: "", cert: "", key: "", skipVerify: false };

/** The state of one command invocation. */
export class Context {
  readonly world: World;
  readonly flags: GlobalFlags;
  readonly #user: { readonly user?: Credentials };
  readonly #clients: EtcdClient[] = [];

  /** `user` is null for anonymous requests. */
  constructor(world: World, flags: GlobalFlags, user: Credentials | null) {
    this.world = world;
    this.flags = flags;
    this.#user = user === null ? {} : { user };
  }

  /** A client for `endpoints` (default: `--endpoints`). It is closed when the command ends. */
  client(endpoints: readonly string[] = this.flags.endpoints): EtcdClient {
    const { network, clock, prng } = this.world;
    const { commandTimeoutMs: timeoutMs, dialTimeoutMs, tls } = this.flags;
    const urls = endpoints.map((text) => (tls === null ? text : withDefaultScheme(text, "https")));
    const secure = urls.some((url) => /^https:/i.test(url)) && { secureNetwork: this.#secureNetwork() };
    // Like etcdctl, send a command to a member whatever its health, so that the user sees that member's response.
    const limits = { timeoutMs, dialTimeoutMs, healthChecks: false };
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

/** Reads standard input line by line. As in Go's etcdctl, reading past the end fails the command with "EOF". */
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
