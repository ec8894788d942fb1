/** Servers as processes of their own, ours or Go etcd, each with a data directory that is removed in the end. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { MEMBER_NODE_OPTIONS } from "../../src/base/node-options.ts";
import { nodeClock } from "../../src/env/node/clock.ts";
import { memberEnvironment } from "../../src/harness/cluster/targets/command-line.ts";
import { Ports } from "../../src/harness/host/ports.ts";
import type { Owner } from "./owner.ts";
import { endsWithUs, removedWithUs } from "./resources.ts";

export type ServerKind = "etcd-ts" | "etcd";

const MAIN = fileURLToPath(new URL("../../src/etcd/main.js", import.meta.url));
const READY_TIMEOUT_MS = 30_000;
const LOG_KEPT_BYTES = 64 * 1024;

/** Null when the server can run here, else why not. */
export function whyNot(kind: ServerKind): string | null {
  if (kind === "etcd-ts") return null;
  return isInstalled("etcd") ? null : "Go etcd is not installed (Debian package etcd-server)";
}

export function isInstalled(program: string): boolean {
  return spawnSync(program, ["--help"], { stdio: "ignore" }).error === undefined;
}

export interface ServerOptions {
  readonly kind?: ServerKind;
  readonly name?: string;
  readonly clientPort: number;
  /** Where it really listens; default: any port. */
  readonly peerPort?: number;
  /** As --initial-cluster; default: this member alone. Null: the flag is not given. */
  readonly cluster?: string | null;
  readonly advertisePeerUrl?: string;
  readonly advertiseClientUrl?: string;
  readonly flags?: readonly string[];
  /** Of Go etcd; default: the one on the PATH. */
  readonly binary?: string;
  /** Speaks TLS with clients and members; `flags` have the files. */
  readonly secure?: boolean;
  /** Without TLS, for whoever looks after it; default: where clients are. */
  readonly metricsPort?: number;
  /** Where the data directory is made; default: the system's folder for temporary files. */
  readonly folder?: string;
  readonly environment?: Readonly<Record<string, string>>;
  /** Of ours: Node's own arguments besides the usual ones. */
  readonly nodeArgs?: readonly string[];
}

/** One member; may be killed and started again on the same data. */
export class ServerProcess {
  readonly clientUrl: string;
  readonly #metricsUrl: string | null;
  readonly #options: ServerOptions;
  readonly #directory: string;
  #child: ChildProcess | null = null;
  /** Its process is over, and all that it said is in the log. */
  #closed: Promise<unknown> = Promise.resolve();
  #log = "";

  constructor(owner: Owner, options: ServerOptions) {
    this.#options = options;
    this.clientUrl = `${options.secure ? "https" : "http"}://127.0.0.1:${options.clientPort}`;
    this.#metricsUrl = options.metricsPort === undefined ? null : `http://127.0.0.1:${options.metricsPort}`;
    this.#directory = mkdtempSync(join(options.folder ?? tmpdir(), "faultline-server-"));
    const remove = removedWithUs(this.#directory);
    owner.after(async () => {
      await this.kill("SIGKILL");
      remove();
    });
  }

  get endpoint(): string {
    return `127.0.0.1:${this.#options.clientPort}`;
  }

  get dataDirectory(): string {
    return join(this.#directory, "data");
  }

  /** What it said last, for failures. */
  get log(): string {
    return this.#log;
  }

  /** How its process ended without being asked to; null: it runs, or was ended here. */
  get ending(): string | null {
    const { exitCode = null, signalCode = null } = this.#child ?? {};
    return exitCode === null ? signalCode : `exit code ${exitCode}`;
  }

  /** As long as it runs. */
  protected get process(): ChildProcess {
    assert.ok(this.#child !== null, "the server is running");
    return this.#child;
  }

  /** `more`: flags of this start alone. */
  start(more: readonly string[] = []): void {
    assert.equal(this.#child, null, "the server is not running");
    const { kind, binary = "etcd", nodeArgs } = this.#options;
    const [command, ...first] =
      kind === "etcd" ? [binary] : [process.execPath, ...MEMBER_NODE_OPTIONS, ...(nodeArgs ?? []), MAIN];
    const child = spawn(command as string, [...first, ...this.#flags(), ...more], {
      // What Node's arguments load is talked to by messages.
      stdio: ["ignore", "ignore", "pipe", ...(nodeArgs === undefined ? [] : ["ipc" as const])],
      env: { ...memberEnvironment(), ...this.#options.environment },
    });
    this.#child = child;
    this.#closed = new Promise((resolve) => child.once("close", resolve));
    endsWithUs(child);
    child.stderr?.on("data", (bytes: Buffer) => {
      this.#log = (this.#log + bytes.toString()).slice(-LOG_KEPT_BYTES);
    });
  }

  /** Waits for the process's end; the exit code, or null when a signal ended it. */
  kill(signal: NodeJS.Signals): Promise<number | null> {
    const child = this.#child;
    if (child === null) return Promise.resolve(null);
    child.kill(signal);
    return this.exited();
  }

  async exited(): Promise<number | null> {
    const child = this.#child;
    if (child === null) return null;
    await this.#closed;
    this.#child = null;
    return child.exitCode;
  }

  /** Serves clients: a linearizable read succeeds. */
  async ready(limitMs: number = READY_TIMEOUT_MS): Promise<void> {
    await eventually(
      async () => {
        assert.equal(this.ending, null, `the server ended early:\n${this.#log}`);
        return (await this.health("/health")) === 200;
      },
      () => `${this.clientUrl} is healthy; its log:\n${this.#log}`,
      limitMs,
    );
  }

  /** The HTTP status of a path; 0 when there is no answer. */
  async health(path: string): Promise<number> {
    try {
      const response = await fetch((this.#metricsUrl ?? this.clientUrl) + path, { signal: AbortSignal.timeout(2000) });
      await response.arrayBuffer();
      return response.status;
    } catch {
      return 0;
    }
  }

  #flags(): readonly string[] {
    const { name = "n1", peerPort = 0, advertiseClientUrl = this.clientUrl, flags = [] } = this.#options;
    const scheme = this.#options.secure ? "https" : "http";
    const { advertisePeerUrl = `${scheme}://127.0.0.1:${peerPort}` } = this.#options;
    const { cluster = `${name}=${advertisePeerUrl}` } = this.#options;
    return [
      `--name=${name}`,
      `--data-dir=${this.dataDirectory}`,
      `--listen-client-urls=${this.clientUrl}`,
      `--advertise-client-urls=${advertiseClientUrl}`,
      `--listen-peer-urls=${scheme}://127.0.0.1:${peerPort}`,
      ...(this.#metricsUrl === null ? [] : [`--listen-metrics-urls=${this.#metricsUrl}`]),
      `--initial-advertise-peer-urls=${advertisePeerUrl}`,
      ...(cluster === null ? [] : [`--initial-cluster=${cluster}`]),
      ...flags,
    ];
  }
}

/** Ports to listen on, all different; until the test ends none that a test beside it, or an outgoing connection, would take. */
export async function freePorts(owner: Owner, count: number): Promise<readonly number[]> {
  const ports = new Ports();
  owner.after(() => ports.close());
  const free: number[] = [];
  while (free.length < count) free.push(await ports.reserve());
  for (const port of free) await ports.release(port);
  return free;
}

/** Asks again until the condition holds; fails after half a minute, or after `limitMs`. */
export async function eventually(
  condition: () => Promise<boolean> | boolean,
  what: string | (() => string),
  limitMs: number = READY_TIMEOUT_MS,
): Promise<void> {
  const untilMs = nodeClock.monotonicMs() + limitMs;
  while (!(await condition())) {
    if (nodeClock.monotonicMs() >= untilMs)
      assert.fail(`waited too long for: ${typeof what === "string" ? what : what()}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** A folder of the workplace beside the repository, when it is there. */
export function sharedFolder(name: string): string | null {
  const folder = join(process.cwd(), "..", "shared", name);
  return existsSync(folder) ? folder : null;
}
