/** The host checks of `faultline doctor`: Node, cores, memory, disk, ports and network namespaces. */
import { existsSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname, join, resolve } from "node:path";
import { reserveInstances } from "../../harness/cluster/roles/layout.ts";
import { serverRole } from "../../harness/cluster/roles/server-role.ts";
import { filesystemOf, inspectMachine, measureSyncs } from "../../harness/host/environment.ts";
import { Ports } from "../../harness/host/ports.ts";
import { obstacleTo } from "../../harness/host/private-network.ts";
import { cpuLimitOf, formatCores } from "../../harness/model/cores.ts";
import { formatDuration } from "../../harness/model/format.ts";
import type { Prerequisite } from "./finding.ts";

const QUICKSTART_MEMBERS = 3;
const CORES_WANTED = 2;
const GIBIBYTE: number = 1024 ** 3;
const MEMORY_WANTED_BYTES: number = GIBIBYTE;
/** etcd's guideline for WAL fsync latency. Slower syncs cause leader elections under load. */
const SYNC_P99_WANTED_NS = 10e6;

/** Runs the host checks. Measures fsync latency under `reportsDir` for at most a second, and leaves no files behind. */
export async function checkMachine(reportsDir: string): Promise<readonly Prerequisite[]> {
  return [checkNode(), checkCores(), checkMemory(), checkDisk(reportsDir), await checkPorts(), checkNamespace()];
}

function checkNamespace(): Prerequisite {
  const noDrops = obstacleTo("drop");
  const obstacle = noDrops ?? obstacleTo("redirect");
  const about = { name: "nftables", needed: false, figures: {} };
  const enables = "`as: blackhole` in faults, and `peerDialing: redirect` in target files";
  if (obstacle === null)
    return { ...about, state: "ok", found: "in a private network namespace", enables, remedy: null };
  const { problem, remedy } = obstacle;
  if (noDrops !== null) return { ...about, state: "missing", found: problem, enables, remedy };
  const found = `can drop packets in a private network namespace, but ${problem}`;
  return { ...about, state: "poor", found, enables: "`peerDialing: redirect` in target files", remedy };
}

/** Reports Node's version. The result is always "ok", because main.ts exits earlier on an unsupported version. */
function checkNode(): Prerequisite {
  const version = process.versions.node;
  return {
    name: "node",
    state: "ok",
    needed: true,
    found: version,
    enables: "everything",
    remedy: null,
    figures: { version },
  };
}

function checkCores(): Prerequisite {
  const { cpu: model, cores, usableCores = cores } = inspectMachine();
  const isLimited = cpuLimitOf({ cores, usableCores }) !== null;
  const enough = usableCores >= CORES_WANTED;
  const remedy = isLimited
    ? `raise the CPU limit to at least ${CORES_WANTED} cores`
    : `use at least ${CORES_WANTED} cores`;
  return {
    name: "cores",
    state: enough ? "ok" : "poor",
    needed: false,
    found: `${isLimited ? `${formatCores(usableCores)} usable of ${cores}` : usableCores} (${model})`,
    enables: "measurements that the load generator's own CPU use does not distort",
    remedy: enough ? null : `${remedy}, or compare results only with others from this machine`,
    figures: { usableCores, model },
  };
}

function checkMemory(): Prerequisite {
  // The container's memory limit. Without one, this is 0 or more than the machine has.
  const limit = process.constrainedMemory();
  const totalBytes = limit > 0 ? Math.min(limit, totalmem()) : totalmem();
  const availableBytes = Math.min(process.availableMemory(), totalBytes);
  const enough = availableBytes >= MEMORY_WANTED_BYTES;
  return {
    name: "memory",
    state: enough ? "ok" : "poor",
    needed: false,
    found: `${gibibytes(totalBytes)}, ${gibibytes(availableBytes)} available`,
    enables: "running a cluster and the load generator together",
    remedy: enough ? null : "close other programs, or raise this container's memory limit",
    figures: { totalBytes, availableBytes },
  };
}

function gibibytes(bytes: number): string {
  return `${(bytes / GIBIBYTE).toFixed(1)} GiB`;
}

function checkDisk(reportsDir: string): Prerequisite {
  const about = { name: "disk", needed: true, enables: `data directories and reports in ${reportsDir}` };
  let probe: DiskProbe;
  try {
    probe = probeDisk(reportsDir);
  } catch (error) {
    return {
      ...about,
      state: "missing",
      found: `cannot write to ${reportsDir}: ${(error as Error).message}`,
      remedy: "choose another directory with --out",
      figures: { filesystem: null, fsyncP50Ns: null, fsyncP99Ns: null },
    };
  }
  const { filesystem, fsyncP50Ns, fsyncP99Ns } = probe;
  const inMemory = filesystem === "tmpfs" || filesystem === "ramfs";
  const slow = fsyncP99Ns === null || fsyncP99Ns > SYNC_P99_WANTED_NS;
  const remedy = inMemory
    ? "fsync is free on an in-memory file system: for realistic results, choose a directory on a disk with --out"
    : slow
      ? "choose a directory on a faster disk with --out (etcd recommends a p99 under 10 ms)"
      : null;
  return {
    ...about,
    state: remedy === null ? "ok" : "poor",
    found: `${filesystem}; fsync latency p50 ${formatDuration(fsyncP50Ns)}, p99 ${formatDuration(fsyncP99Ns)}`,
    remedy,
    figures: { filesystem, fsyncP50Ns, fsyncP99Ns },
  };
}

interface DiskProbe {
  readonly filesystem: string;
  /** The median fsync latency; null if too few syncs completed in the time allowed. */
  readonly fsyncP50Ns: number | null;
  readonly fsyncP99Ns: number | null;
}

/** Probes the disk that will hold the reports. Throws the system error if the directory is not writable. */
function probeDisk(reportsDir: string): DiskProbe {
  // The report directory may not exist yet. Probe its nearest existing ancestor rather than creating it.
  let nearest = resolve(reportsDir);
  while (!existsSync(nearest)) nearest = dirname(nearest);
  const folder = mkdtempSync(join(realpathSync(nearest), ".faultline-doctor-"));
  try {
    const { p50Ns, p99Ns } = measureSyncs(folder);
    return { filesystem: filesystemOf(folder), fsyncP50Ns: p50Ns, fsyncP99Ns: p99Ns };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function checkPorts(): Promise<Prerequisite> {
  const ports = new Ports();
  const about = { name: "ports", needed: true, enables: "members and proxies on 127.0.0.1" };
  try {
    await reserveInstances([serverRole({ members: QUICKSTART_MEMBERS })], ports);
    await ports.reserve();
    return { ...about, state: "ok", found: "enough free ports on 127.0.0.1", remedy: null, figures: {} };
  } catch (error) {
    const remedy = "stop the programs that use the ports, or bring up the loopback interface";
    return { ...about, state: "missing", found: (error as Error).message, remedy, figures: {} };
  } finally {
    await ports.close();
  }
}
