/** What a command runs with: the injected I/O (`World`), the global flags, and its clients. */
import type { Prng } from "../base/prng.ts";
import { EtcdClient } from "../client/client.ts";
import type { Credentials } from "../client/credentials.ts";
import { type Endpoint, parseEndpoint, withDefaultScheme } from "../client/endpoints.ts";
import { Login } from "../client/login.ts";
import type { Clock } from "../env/clock.ts";
import type { StreamNetwork } from "../env/streams.ts";
import type { MessageLimits } from "../grpc/messages.ts";
import { badArguments, CommandError, ExitCode } from "./errors.ts";
import { type Output, writeOutput } from "./output.ts";
import { DEFAULT_TLS, type TlsFlags } from "./tls.ts";

/**
 * The result of `snapshot status`: etcd's hash, the latest revision, the number of keys at it, the database size, and
 * the storage version, which is empty if the file records none.
 */
export interface BackupSummary {
  readonly hash: number;
  readonly revision: number;
  readonly keys: number;
  readonly bytes: number;
  readonly version: string;
}

export interface RestoreOptions {
  /** Values for the server's flags, by flag name. */
  readonly flags: Map<string, readonly string[]>;
  readonly skipHashCheck: boolean;
  /** The amount to add to the latest revision; 0 for none. */
  readonly bumpRevision: number;
}

export interface SrvRecord {
  readonly name: string;
  readonly port: number;
  readonly priority: number;
}

/** All I/O that commands use, except for the files named in their arguments. node.ts has the real one. */
export interface World {
  /** The program name to show in help. */
  readonly name: string;
  /** The name that the program is installed under, for completion scripts. Needs no quoting in a shell. */
  readonly executable: string;
  readonly network: StreamNetwork;
  /**
   * The TLS network for these flags. Throws an error that names the file if a certificate, key or CA bundle is
   * unusable.
   */
  secureNetwork(tls: TlsFlags): StreamNetwork;
  /** Queries the DNS. Rejects if the name has no SRV records. */
  resolveSrv(name: string): Promise<readonly SrvRecord[]>;
  /** Fetches an endpoint's /metrics page. Rejects with a message for the user. */
  readMetrics(endpoint: Endpoint, tls: TlsFlags | null, timeoutMs: number): Promise<string>;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly stdin: AsyncIterable<Uint8Array>;
  /** Prompts for a line without echoing it. */
  askPassword(prompt: string): Promise<string>;
  /** Runs a program, without a shell, with additional environment variables, and resolves with its exit code. */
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

export const FORMATS = ["fields", "json", "protobuf", "simple", "table"] as const;
export type Format = (typeof FORMATS)[number];

/** How a client secures its connections and identifies itself. */
export interface Access {
  /** Null if no TLS flag was given, in which case only https endpoints use TLS. */
  readonly tls: TlsFlags | null;
  /** Null for anonymous requests. */
  readonly user: Credentials | null;
}

export interface GlobalFlags extends Access {
  /** Without the spaces around each. An empty field stays, as an endpoint that cannot be reached. */
  readonly endpoints: readonly string[];
  /** With those spaces, as Go's etcdctl takes them for `defrag` and the `endpoint` commands. */
  readonly literalEndpoints: readonly string[];
  readonly commandTimeoutMs: number;
  readonly dialTimeoutMs: number;
  readonly messageLimits: MessageLimits;
  /** The `--write-out` format, already checked to be one that the command supports. */
  readonly format: Format;
  readonly hex: boolean;
}

/** What the clients of one `Access` share, so that a thousand of them read the TLS files and log in only once. */
interface Shared {
  secureNetwork?: StreamNetwork;
  readonly login: Login | undefined;
}

/** The state of one command invocation. */
export class Context {
  readonly world: World;
  readonly flags: GlobalFlags;
  readonly #shared = new Map<Access, Shared>();
  readonly #clients: EtcdClient[] = [];

  constructor(world: World, flags: GlobalFlags) {
    this.world = world;
    this.flags = flags;
  }

  /**
   * A client for `endpoints` (default: `--endpoints`). Like etcdctl, it sends a request to a member whatever its
   * health, so that the user sees that member's response. It is closed when the command ends.
   */
  client(endpoints: readonly string[] = this.flags.endpoints, access: Access = this.flags): EtcdClient {
    return this.#open(endpoints, access, false);
  }

  /** A client for a command that runs until it is stopped. It leaves an endpoint that is frozen or has no leader. */
  lastingClient(): EtcdClient {
    const { endpoints } = this.flags;
    return this.#open(endpoints, this.flags, endpoints.length > 1);
  }

  /** The endpoint with the scheme https, if it has none and a TLS flag was given. */
  urlOf(endpoint: string, { tls }: Access = this.flags): string {
    return tls === null ? endpoint : withDefaultScheme(endpoint, "https");
  }

  #open(texts: readonly string[], access: Access, healthChecks: boolean): EtcdClient {
    const { network, clock, prng } = this.world;
    const { commandTimeoutMs: timeoutMs, dialTimeoutMs, messageLimits } = this.flags;
    const endpoints = dialable(texts).map((text) => this.urlOf(text, access));
    const shared = this.#shared.get(access) ?? { login: access.user === null ? undefined : new Login(access.user) };
    this.#shared.set(access, shared);
    if (endpoints.some((url) => parseEndpoint(url).secure)) shared.secureNetwork ??= this.#secureNetwork(access);
    const { login: user, ...secure } = shared;
    // Like etcdctl, a watch requests progress only when the user does.
    const settings = { timeoutMs, dialTimeoutMs, messageLimits, healthChecks, watchProgress: false };
    const client = new EtcdClient({ endpoints, network, ...secure, clock, prng, user, ...settings });
    this.#clients.push(client);
    return client;
  }

  #secureNetwork({ tls }: Access): StreamNetwork {
    try {
      return this.world.secureNetwork(tls ?? DEFAULT_TLS);
    } catch (error) {
      throw badArguments((error as Error).message);
    }
  }

  line(...parts: readonly (string | Uint8Array)[]): void {
    for (const part of parts) this.world.out(part);
    this.world.out("\n");
  }

  lines(texts: readonly string[]): void {
    this.output((output) => {
      for (const text of texts) output.text(text).text("\n");
    });
  }

  /** Prints what `fill` adds, before it returns. */
  output(fill: (output: Output) => void): void {
    writeOutput((chunk) => this.world.out(chunk), fill);
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}

/**
 * Go's client never connects to an endpoint that is empty or has spaces around it, and so uses the others. Throws
 * CommandError if there is no other.
 */
function dialable(texts: readonly string[]): readonly string[] {
  const kept = texts.filter((text) => text !== "" && text === text.trim());
  if (kept.length === 0 && texts.length > 0) throw new CommandError(ExitCode.ERROR, `"${texts[0]}" is not an endpoint`);
  return kept;
}
