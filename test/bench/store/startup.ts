/** The CPU time of starting a member with an empty store, and of one `etcdctl get`, against a bare start of Node. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { eventually, freePorts, isInstalled, ServerProcess } from "../../support/etcd-server.ts";
import { Cleanups } from "../../support/owner.ts";
import type { Measurement } from "./measurements.ts";
import { BenchCluster, type BenchServer } from "./servers.ts";

export interface StartupOptions {
  readonly ours: BenchServer;
  readonly theirs: BenchServer | null;
  readonly rounds: number;
  readonly log: (text: string) => void;
}

const ETCDCTL_TS = fileURLToPath(new URL("../../../src/etcdctl/main.js", import.meta.url));
/** The kernel reports CPU time in ticks of 10 ms, so only the sum of several starts is precise. */
const STARTS_PER_ROUND = 3;
const TICK_MS = 10;
/** With this variable, a program that loads `node:tls` parses all CAs, which would count as part of its start. */
const ENVIRONMENT = { NODE_EXTRA_CA_CERTS: "" };

export async function measureStartup({ ours, theirs, rounds, log }: StartupOptions): Promise<readonly Measurement[]> {
  log("startup");
  const cpuMsOf = async (action: () => Promise<void> | void): Promise<number> => {
    const before = childrenCpuMs();
    for (let i = 0; i < rounds * STARTS_PER_ROUND; i++) await action();
    return (childrenCpuMs() - before) / (rounds * STARTS_PER_ROUND);
  };
  const bareMs = await cpuMsOf(() => run(process.execPath, "--eval", "0"));
  const row = (name: string, ms: number, goMs: number | null, hasTarget = true): Measurement => ({
    section: "Startup: CPU time",
    name,
    unit: "ms",
    ours: ms,
    theirs: goMs,
    target: hasTarget ? { kind: "at-most", value: Math.round(2 * bareMs) } : null,
  });
  const rows = [row("a bare start of Node", bareMs, null, false)];
  const goMs = theirs === null ? null : await cpuMsOf(() => startAndKill(theirs));
  rows.push(row("a member with an empty store, until it is ready", await cpuMsOf(() => startAndKill(ours)), goMs));
  const cluster = await BenchCluster.start({ program: ours, members: 1 });
  try {
    const get = ["--endpoints", (await cluster.leader()).endpoint, "get", "key"];
    const etcdctl = goEtcdctl(theirs);
    const goGetMs = etcdctl === null ? null : await cpuMsOf(() => run(etcdctl, ...get));
    return [...rows, row("etcdctl get", await cpuMsOf(() => run(process.execPath, ETCDCTL_TS, ...get)), goGetMs)];
  } finally {
    await cluster.stop();
  }
}

/** The etcdctl next to Go etcd, or else the one on the PATH; null if there is none. */
function goEtcdctl(theirs: BenchServer | null): string | null {
  if (theirs?.kind !== "etcd") return null;
  return [join(dirname(theirs.binary), "etcdctl"), "etcdctl"].find(isInstalled) ?? null;
}

function run(program: string, ...args: readonly string[]): void {
  const { status, stderr } = spawnSync(program, args, { env: { ...process.env, ...ENVIRONMENT } });
  if (status !== 0) throw new Error(`${program} failed: ${stderr}`);
}

async function startAndKill(program: BenchServer): Promise<void> {
  const cleanups = new Cleanups();
  try {
    const [clientPort = 0, peerPort = 0] = await freePorts(cleanups, 2);
    const kind = program.kind === "etcd" && { kind: program.kind, binary: program.binary };
    const server = new ServerProcess(cleanups, { ...kind, clientPort, peerPort, environment: ENVIRONMENT });
    server.start();
    await eventually(
      () => server.log.includes("ready to serve client requests"),
      () => `the member is ready; its log:\n${server.log}`,
    );
  } finally {
    await cleanups.run();
  }
}

/** User plus system time of all child processes that have exited: cutime and cstime in proc(5). */
function childrenCpuMs(): number {
  const fields = readFileSync("/proc/self/stat", "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  return (Number(fields[13]) + Number(fields[14])) * TICK_MS;
}
