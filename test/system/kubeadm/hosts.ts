/** Simulates several hosts on one machine, as network namespaces on an isolated bridge. */
import { type ChildProcess, execFile, execFileSync, type SpawnOptions, spawn } from "node:child_process";
import { promisify } from "node:util";
import { killOnExit } from "../../support/resources.ts";

const run = promisify(execFile);
const OUTPUT_MAX_BYTES = 64 * 1024 ** 2;

export interface Host {
  readonly name: string;
  readonly address: string;
  readonly namespace: string;
  /** Starts a command on the host. It is killed when this process exits. */
  start(command: readonly string[], options: SpawnOptions): ChildProcess;
  /** Runs a command on the host and returns its stdout. Rejects if the command fails. */
  run(command: readonly string[]): Promise<string>;
  /** Returns the HTTP status of a GET from this host, or 0 if the request fails. */
  statusOf(url: string): Promise<number>;
}

/**
 * Creates the hosts infra0, infra1 and so on. They, their network and their processes are removed when this process
 * exits. Needs root and Linux's `ip`.
 */
export function makeHosts(count: number): readonly Host[] {
  const prefix = `faultline-${process.pid}`;
  const made: string[] = [];
  process.once("exit", () => {
    for (const namespace of made.reverse()) execFileSync("ip", ["netns", "del", namespace]);
  });
  const addNamespace = (name: string): string => {
    const namespace = `${prefix}-${name}`;
    ip("netns", "add", namespace);
    made.push(namespace);
    return namespace;
  };
  const bridge = addNamespace("bridge");
  ip("-n", bridge, "link", "add", "bridge", "type", "bridge");
  ip("-n", bridge, "link", "set", "bridge", "up");
  return Array.from({ length: count }, (_, i) => {
    const name = `infra${i}`;
    const namespace = addNamespace(name);
    ip("-n", bridge, "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", namespace);
    ip("-n", bridge, "link", "set", name, "master", "bridge", "up");
    const address = `10.77.0.${i + 1}`;
    ip("-n", namespace, "addr", "add", `${address}/24`, "dev", "eth0");
    for (const device of ["lo", "eth0"]) ip("-n", namespace, "link", "set", device, "up");
    return hostIn(namespace, name, address);
  });
}

function hostIn(namespace: string, name: string, address: string): Host {
  const inside = (command: readonly string[]): string[] => ["netns", "exec", namespace, ...command];
  const execute = async (command: readonly string[]): Promise<string> =>
    (await run("ip", inside(command), { maxBuffer: OUTPUT_MAX_BYTES })).stdout;
  return {
    name,
    address,
    namespace,
    start(command, options) {
      const child = spawn("ip", inside(command), options);
      killOnExit(child);
      return child;
    },
    run: execute,
    async statusOf(url) {
      const script = `fetch(${JSON.stringify(url)}).then((r) => console.log(r.status), () => console.log(0))`;
      return Number(await execute([process.execPath, "-e", script]));
    },
  };
}

function ip(...args: string[]): void {
  execFileSync("ip", args);
}
