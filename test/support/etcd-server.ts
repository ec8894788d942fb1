/** Runs etcd-ts or Go etcd as a child process, with a temporary data directory that is removed after the test. */

import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { MEMBER_NODE_OPTIONS } from "../../src/base/node-options.ts";
import { nodeClock } from "../../src/env/node/clock.ts";
import { Ports } from "../../src/harness/host/ports.ts";
import { memberEnvironment } from "../../src/harness/targets/command-line.ts";
import type { Owner } from "./owner.ts";
import { killOnExit, temporaryFolder } from "./resources.ts";

export type ServerKind = "etcd-ts" | "etcd";

const MAIN = fileURLToPath(new URL("../../src/etcd/main.js", import.meta.url));
const READY_TIMEOUT_MS = 30_000;
const LOG_KEPT_BYTES = 64 * 1024;

/** Returns why this kind of server cannot run on this machine, or null if it can. */
export function whyUnavailable(kind: ServerKind): string | null {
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
  /**
   * The port on which the member listens for peers, which may differ from the advertised one. Default: any free port.
   */
  readonly peerPort?: number;
  /** The value of --initial-cluster, or null to omit the flag. Default: a cluster of this member alone. */
  readonly cluster?: string | null;
  readonly advertisePeerUrl?: string;
  readonly advertiseClientUrl?: string;
  readonly flags?: readonly string[];
  /** Path of the Go etcd binary. Default: `etcd` on the PATH. */
  readonly binary?: string;
  /** Uses https URLs for clients and peers. The certificate files must be passed in `flags`. */
  readonly secure?: boolean;
  /** A separate plain-HTTP port for health checks and metrics. Default: they use the client port. */
  readonly metricsPort?: number;
  /** The parent of the data directory. Default: the system's temporary directory. */
  readonly folder?: string;
  readonly environment?: Readonly<Record<string, string>>;
  /** Extra Node arguments (etcd-ts only). */
  readonly nodeArgs?: readonly string[];
  /** A command that replaces itself with the server, such as `taskset` with its arguments. */
  readonly launcher?: readonly string[];
}

/** One member's process. It can be killed and restarted on the same data directory. */
export class ServerProcess {
  readonly clientUrl: string;
  readonly #metricsUrl: string | null;
  readonly #options: ServerOptions;
  readonly #directory: string;
  #child: ChildProcess | null = null;
  /** Resolves once the process has exited and all of its stderr is in the log. */
  #closed: Promise<unknown> = Promise.resolve();
  #log = "";

  constructor(owner: Owner, options: ServerOptions) {
    this.#options = options;
    this.clientUrl = `${options.secure ? "https" : "http"}://127.0.0.1:${options.clientPort}`;
    this.#metricsUrl = options.metricsPort === undefined ? null : `http://127.0.0.1:${options.metricsPort}`;
    this.#directory = temporaryFolder(undefined, join(options.folder ?? tmpdir(), "faultline-server-"));
    owner.after(async () => {
      await this.kill("SIGKILL");
      rmSync(this.#directory, { recursive: true, force: true });
    });
  }

  get endpoint(): string {
    return `127.0.0.1:${this.#options.clientPort}`;
  }

  get dataDirectory(): string {
    return join(this.#directory, "data");
  }

  /** The last 64 KiB of the server's stderr, for failure messages. */
  get log(): string {
    return this.#log;
  }

  /**
   * The signal or exit code if the process exited unexpectedly. Null while it runs, and after `kill` or `exited` has
   * returned.
   */
  get unexpectedExit(): string | null {
    const { exitCode = null, signalCode = null } = this.#child ?? {};
    return exitCode === null ? signalCode : `exit code ${exitCode}`;
  }

  /** The child process. Throws if the server is not running. */
  protected get process(): ChildProcess {
    assert.ok(this.#child !== null, "the server is running");
    return this.#child;
  }

  /** Starts the process. `extraFlags` apply to this start only, as does `main`, the program of an etcd-ts build. */
  start(extraFlags: readonly string[] = [], main: string | readonly string[] = MAIN): void {
    assert.equal(this.#child, null, "the server is not running");
    const { kind, binary = "etcd", nodeArgs, launcher = [] } = this.#options;
    const program =
      kind === "etcd" ? [binary] : [process.execPath, ...MEMBER_NODE_OPTIONS, ...(nodeArgs ?? []), ...[main].flat()];
    const [command, ...first] = [...launcher, ...program];
    const child = spawn(command as string, [...first, ...this.#flags(), ...extraFlags], {
      // Modules preloaded through `nodeArgs` talk to the test over IPC.
      stdio: ["ignore", "ignore", "pipe", ...(nodeArgs === undefined ? [] : ["ipc" as const])],
      env: { ...memberEnvironment(), ...this.#options.environment },
    });
    this.#child = child;
    this.#closed = new Promise((resolve) => child.once("close", resolve));
    killOnExit(child);
    child.stderr?.on("data", (bytes: Buffer) => {
      this.#log = (this.#log + bytes.toString()).slice(-LOG_KEPT_BYTES);
    });
  }

  /** Sends the signal and waits for the process to exit. Returns the exit code, or null if a signal killed it. */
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

  /** Waits until /health returns 200, which means that a linearizable read succeeds. */
  async ready(timeoutMs: number = READY_TIMEOUT_MS): Promise<void> {
    await eventually(
      async () => {
        assert.equal(this.unexpectedExit, null, `the server exited early:\n${this.#log}`);
        return (await this.health("/health")) === 200;
      },
      () => `${this.clientUrl} is healthy; its log:\n${this.#log}`,
      timeoutMs,
    );
  }

  /** Returns the HTTP status of a GET of `path`, or 0 if the request fails. */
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

/**
 * Returns distinct free ports. Until the test ends, neither a concurrent test nor an outgoing connection will take
 * them.
 */
export async function freePorts(owner: Owner, count: number): Promise<readonly number[]> {
  const ports = new Ports();
  owner.after(() => ports.close());
  const free: number[] = [];
  while (free.length < count) free.push(await ports.reserve());
  for (const port of free) await ports.release(port);
  return free;
}

/** Polls until the condition holds. Fails the test after `timeoutMs` (default: 30 s). */
export async function eventually(
  condition: () => Promise<boolean> | boolean,
  what: string | (() => string),
  timeoutMs: number = READY_TIMEOUT_MS,
): Promise<void> {
  const deadlineMs = nodeClock.monotonicMs() + timeoutMs;
  while (!(await condition())) {
    if (nodeClock.monotonicMs() >= deadlineMs)
      assert.fail(`timed out waiting for: ${typeof what === "string" ? what : what()}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
