/** Hosts of a network of their own, on one machine: network namespaces on a bridge that nothing else is connected to. */
import { type ChildProcess, execFile, execFileSync, type SpawnOptions, spawn } from "node:child_process";
import { promisify } from "node:util";
import { killOnExit } from "../../support/resources.ts";

const run = promisify(execFile);
const OUTPUT_MAX_BYTES = 64 * 1024 ** 2;

export interface Host {
  readonly name: string;
  readonly address: string;
  /** Ends with this process, if not before. */
  start(command: readonly string[], options: SpawnOptions): ChildProcess;
  /** What it prints; rejects when it fails. */
  run(command: readonly string[]): Promise<string>;
  /** The status of a page; 0 when there is no answer. */
  statusOf(url: string): Promise<number>;
}

/** infra0, infra1 ...: they, their network and what runs there are gone when this process ends. Needs root, and Linux' `ip`. */
export function makeHosts(count: number): readonly Host[] {
  const prefix = `faultline-${process.pid}`;
  const made: string[] = [];
  process.once("exit", () => {
    for (const space of made.reverse()) execFileSync("ip", ["netns", "del", space]);
  });
  const addSpace = (name: string): string => {
    const space = `${prefix}-${name}`;
    ip("netns", "add", space);
    made.push(space);
    return space;
  };
  const bridge = addSpace("bridge");
  ip("-n", bridge, "link", "add", "bridge", "type", "bridge");
  ip("-n", bridge, "link", "set", "bridge", "up");
  return Array.from({ length: count }, (_, i) => {
    const name = `infra${i}`;
    const space = addSpace(name);
    ip("-n", bridge, "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", space);
    ip("-n", bridge, "link", "set", name, "master", "bridge", "up");
    const address = `10.77.0.${i + 1}`;
    ip("-n", space, "addr", "add", `${address}/24`, "dev", "eth0");
    for (const device of ["lo", "eth0"]) ip("-n", space, "link", "set", device, "up");
    return hostIn(space, name, address);
  });
}

function hostIn(space: string, name: string, address: string): Host {
  const inside = (command: readonly string[]): string[] => ["netns", "exec", space, ...command];
  const execute = async (command: readonly string[]): Promise<string> =>
    (await run("ip", inside(command), { maxBuffer: OUTPUT_MAX_BYTES })).stdout;
  return {
    name,
    address,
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

function ip(...words: string[]): void {
  execFileSync("ip", words);
}
