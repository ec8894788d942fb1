/** Builds and runs etcd's own `benchmark` tool, and measures its CPU time per request or its latency. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/harness/host/exec.ts";
import { buildGoProgram, cacheFolder } from "../../../src/harness/targets/go-etcd-build.ts";
import { PutRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import { call } from "../store/load.ts";
import type { BenchMember } from "../store/servers.ts";
import { CLIENTS, CONNECTIONS, type Cost, KEY_BYTES, KEYS, type Request, TIMEOUT_MS, VALUE_BYTES } from "./shape.ts";

const MODULE = "go.etcd.io/etcd/v3";
/** Pinned, so that the yardstick of the published figures does not move with the release of the server. */
export const TOOL_RELEASE = "3.7.3";
/** The unit of CPU time in /proc (USER_HZ). */
const TICK_MICROS = 10_000;

const TOOL_KEY: string = "k".repeat(KEY_BYTES);

const ARGUMENTS: Readonly<Record<Request, readonly string[]>> = {
  "get-serializable": ["range", TOOL_KEY, "--consistency=s"],
  "get-linearizable": ["range", TOOL_KEY, "--consistency=l"],
  put: ["put", `--key-size=${KEY_BYTES}`, `--val-size=${VALUE_BYTES}`, `--key-space-size=${KEYS}`],
};

/** The tool's path in faultline's cache. If it is not there, builds it if `mayBuild`, and otherwise returns null. */
export async function findTool(mayBuild: boolean, log: (text: string) => void): Promise<string | null> {
  const folder = join(cacheFolder(process.env), "..", "benchmark", TOOL_RELEASE);
  const binary = join(folder, "benchmark");
  if (existsSync(binary)) return binary;
  if (!mayBuild) return null;
  const program = {
    name: "benchmark",
    module: MODULE,
    version: TOOL_RELEASE,
    main: { path: `${MODULE}/tools/benchmark` },
    withoutGo: "etcd's benchmark tool is built from source: install Go",
  };
  await buildGoProgram(program, folder, { environment: process.env, log, signal: new AbortController().signal });
  return binary;
}

/** Writes the key that the tool reads. */
export async function writeToolKey(member: BenchMember): Promise<void> {
  const connection = await member.connect();
  const put = PutRequest.create({ key: Buffer.from(TOOL_KEY), value: Buffer.alloc(VALUE_BYTES, ".") });
  await call(connection, KV.Put, put).finally(() => connection.close());
}

/** The median that the tool reports at a fixed rate on one connection. */
export async function toolMedianMs(
  binary: string,
  port: number,
  request: Request,
  { rate, seconds }: { readonly rate: number; readonly seconds: number },
): Promise<number> {
  const report = await reportOf(binary, port, request, [
    "--conns=1",
    `--rate=${rate}`,
    `--total=${rate * seconds}`,
    "--precise",
  ]);
  return 1000 * numberIn(report, /50% in (\S+) secs/);
}

/**
 * Sends `total` requests. The cost of starting and connecting is measured separately and subtracted. No other child
 * process may exit meanwhile. Rejects if a request fails.
 */
export async function measureTool(binary: string, port: number, request: Request, total: number): Promise<Cost> {
  const startup = await runTool(binary, port, request, 1);
  const { cpuMicros, perSecond } = await runTool(binary, port, request, total);
  return { cpuMicros: (cpuMicros - startup.cpuMicros) / total, perSecond };
}

/** Like `measureTool`, with the CPU time of the whole process. */
async function runTool(binary: string, port: number, request: Request, total: number): Promise<Cost> {
  const before = childrenCpuMicros();
  const report = await reportOf(binary, port, request, [`--conns=${CONNECTIONS}`, `--total=${total}`]);
  return { cpuMicros: childrenCpuMicros() - before, perSecond: numberIn(report, /Requests\/sec:\s*([\d.]+)/) };
}

async function reportOf(binary: string, port: number, request: Request, flags: readonly string[]): Promise<string> {
  const command = [binary, ...ARGUMENTS[request], `--endpoints=127.0.0.1:${port}`, `--clients=${CLIENTS}`, ...flags];
  const options = { environment: process.env, signal: new AbortController().signal, timeoutMs: TIMEOUT_MS };
  const report = (await runCommand(command, options)) ?? "";
  if (report.includes("Error distribution")) throw new Error(`${binary}: ${report}`);
  return report;
}

function numberIn(report: string, pattern: RegExp): number {
  const text = pattern.exec(report)?.[1];
  if (text === undefined) throw new Error(`the tool's report does not match ${pattern}: ${report}`);
  return Number(text);
}

/** The user and system CPU time of this process's children that have exited. */
function childrenCpuMicros(): number {
  // Skip the command name, which is in parentheses and may contain any character.
  const fields = readFileSync("/proc/self/stat", "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  return (Number(fields[13]) + Number(fields[14])) * TICK_MICROS;
}
