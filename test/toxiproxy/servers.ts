/**
 * Starts the embedded server and Shopify's for tests. The latter is `TOXIPROXY_SERVER`, or
 * `toxiproxy-server` on the PATH, or is built once with the local Go toolchain into the user's cache directory.
 */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { buildGoProgram } from "../../src/harness/targets/go-etcd-build.ts";
import { VERSION } from "../../src/toxiproxy/api.ts";
import { ToxiproxyClient } from "../../src/toxiproxy/client.ts";
import { freePorts } from "../support/etcd-server.ts";
import { killOnExit } from "../support/resources.ts";
import { startToxiproxy } from "./support.ts";

const MODULE = "github.com/Shopify/toxiproxy/v2";
const START_TIMEOUT_MS = 20_000;
const MAIN: string = fileURLToPath(new URL("../../src/toxiproxy/main.js", import.meta.url));

export interface Target {
  readonly name: "ours" | "real";
  /** The minor version of Toxiproxy 2 whose behaviour the server has. */
  readonly minor: number;
  /** The program and its leading arguments, to which server flags are appended. */
  readonly command: readonly string[];
  /** Starts a fresh server for one test. */
  start(t: TestContext): Promise<ToxiproxyClient>;
}

/** The newest release that the tests cover. It is pinned because some module proxies resolve "latest" to an old one. */
const NEWEST_MINOR = 13;
const RELEASE = `v2.${NEWEST_MINOR}.0`;

export const OURS: Target = {
  name: "ours",
  minor: Number(VERSION.split(".")[1]),
  command: [process.execPath, "--enable-source-maps", MAIN],
  start: startToxiproxy,
};

/** Shopify's server, or the reason why it is unavailable. */
export async function findReal(): Promise<Target | string> {
  const binary = await realBinary();
  if (!binary.startsWith("/")) return binary;
  const target: Target = {
    name: "real",
    minor: minorOf(binary),
    command: [binary],
    start: async (t) => (await startProcess(t, target)).client,
  };
  return target;
}

async function realBinary(): Promise<string> {
  const named = process.env["TOXIPROXY_SERVER"];
  if (named !== undefined) return existsSync(named) ? named : `TOXIPROXY_SERVER names no file: ${named}`;
  for (const folder of (process.env["PATH"] ?? "").split(delimiter)) {
    const candidate = join(folder, "toxiproxy-server");
    if (folder.startsWith("/") && existsSync(candidate)) return candidate;
  }
  const folder = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "faultline", "toxiproxy", RELEASE);
  const built = join(folder, "server");
  if (existsSync(built)) return built;
  if (spawnSync("go", ["version"], { stdio: "ignore" }).status !== 0)
    return "neither toxiproxy-server nor a Go toolchain to build it with is on the PATH";
  const main = { path: `${MODULE}/cmd/server` };
  const program = { name: "server", module: MODULE, version: RELEASE.slice(1), main, withoutGo: "Go is missing" };
  const options = { environment: process.env, log: () => undefined, signal: new AbortController().signal };
  return await buildGoProgram(program, folder, options).then(
    () => built,
    (error: Error) => `the real server could not be built: ${error.message}`,
  );
}

/** Reads the module version that Go embeds in the binary. A build from a checkout has none and counts as the newest. */
function minorOf(binary: string): number {
  const found = /\bmod\tgithub\.com\/Shopify\/toxiproxy\/v2\tv2\.(\d+)\./.exec(readFileSync(binary, "latin1"));
  return found === null ? NEWEST_MINOR : Number(found[1]);
}

/** Registers cleanup functions, like a test context. */
export interface Owner {
  after(end: () => unknown): void;
}

export interface ServerProcess {
  readonly child: ChildProcess;
  readonly client: ToxiproxyClient;
  /** The most recent output of the process. */
  readonly output: () => string;
}

/** Starts a server process and waits until it responds. The owner's cleanup kills it. */
export async function startProcess(
  t: Owner,
  target: Target,
  flags: readonly string[] = [],
  environment: NodeJS.ProcessEnv = {},
): Promise<ServerProcess> {
  const [port] = await freePorts(t, 1);
  const [program, ...first] = [...target.command, "-host", "127.0.0.1", "-port", String(port), ...flags];
  const child = spawn(program as string, first, {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...environment },
  });
  killOnExit(child);
  t.after(() => child.kill("SIGKILL"));
  let printed = "";
  for (const stream of [child.stdout, child.stderr])
    stream?.on("data", (bytes: Buffer) => {
      printed = (printed + bytes.toString()).slice(-100_000);
    });
  const client = new ToxiproxyClient(`http://127.0.0.1:${port}`);
  await waitUntilReady(client, child, () => printed);
  return { child, client, output: () => printed };
}

async function waitUntilReady(client: ToxiproxyClient, child: ChildProcess, output: () => string): Promise<void> {
  const deadline = Date.now() + START_TIMEOUT_MS;
  for (;;) {
    try {
      await fetch(`${client.url}/version`).then((answer) => answer.text());
      return;
    } catch {
      if (child.exitCode !== null || Date.now() > deadline) throw new Error(`the server does not respond: ${output()}`);
      await sleep(10);
    }
  }
}
