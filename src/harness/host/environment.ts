/** Describes the host for the report: CPU, platform, file system and sync latency. */

import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { cpus } from "node:os";
import { join } from "node:path";
import { requalified } from "../model/qualifiers.ts";
import type { MachineEnvironment } from "../model/samples.ts";
import { usableCores } from "./cpu-limits.ts";

const SYNC_WRITES = 200;
const SYNC_PROBE = ".sync-probe";
const SYNC_BUDGET_MS = 1000;
/** The minimum number of syncs to report quantiles for. With fewer, the p99 would just be the maximum. */
const SYNC_SAMPLES_MIN = 100;

/** The storage under a member's data directory. */
export type StorageEnvironment = Pick<MachineEnvironment, "filesystem" | "fsyncP99Ns" | "qualifiers">;

/**
 * Describes the host, and measures sync latency in `dataDir`, which it creates. Blocks for up to a second, so call it
 * before the load.
 */
export function inspectEnvironment(dataDir: string, measuresSyncs = true): MachineEnvironment {
  fs.mkdirSync(dataDir, { recursive: true });
  const filesystem = filesystemOf(fs.realpathSync(dataDir));
  return { ...inspectMachine(), ...storageEnvironment(filesystem, measuresSyncs ? measureSyncs(dataDir).p99Ns : null) };
}

/** Describes the host without its storage. */
export function inspectMachine(): Omit<MachineEnvironment, keyof StorageEnvironment> {
  return {
    node: process.version,
    platform: `${process.platform} ${process.arch}`,
    cpu: cpus()[0]?.model.trim() ?? "unknown",
    cores: cpus().length,
    usableCores: usableCores(),
  };
}

/** Records this process's Node version as the members' version, if the server runs on Node. */
export function withOwnNode(
  machine: MachineEnvironment,
  server: { readonly runsOnNode?: boolean },
): MachineEnvironment {
  return server.runsOnNode === true ? { ...machine, memberNode: process.version } : machine;
}

/** Whether a file system of this type keeps its data only in memory. */
export function isInMemory(filesystem: string): boolean {
  return ["tmpfs", "ramfs", "devtmpfs", "rootfs", "hugetlbfs", "mfs"].includes(filesystem);
}

export function storageEnvironment(filesystem: string, fsyncP99Ns: number | null): StorageEnvironment {
  const qualifiers = isInMemory(filesystem) ? [{ kind: "in-memory", filesystem } as const] : [];
  return requalified({ filesystem, fsyncP99Ns }, qualifiers);
}

/**
 * Measures sync latency by appending small synced records, as a WAL does. The quantiles are null if too few syncs
 * complete in time.
 */
export function measureSyncs(folder: string): { readonly p50Ns: number | null; readonly p99Ns: number | null } {
  return syncQuantiles(timeSyncs(fs, join(folder, SYNC_PROBE), SYNC_WRITES, SYNC_BUDGET_MS));
}

/**
 * The measurement of `measureSyncs` as a script for `node -e` in a container. It prints the input of `syncQuantiles`.
 */
export function syncProgram(folder: string): string {
  const call = [JSON.stringify(`${folder}/${SYNC_PROBE}`), SYNC_WRITES, SYNC_BUDGET_MS].join(", ");
  return `console.log(JSON.stringify((${timeSyncs.toString()})(require("node:fs"), ${call})))`;
}

export function syncQuantiles(samplesNs: readonly number[]): {
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
} {
  if (samplesNs.length < SYNC_SAMPLES_MIN) return { p50Ns: null, p99Ns: null };
  const sorted = [...samplesNs].sort((a, b) => a - b);
  const quantile = (share: number): number => sorted[Math.ceil(sorted.length * share) - 1] as number;
  return { p50Ns: quantile(0.5), p99Ns: quantile(0.99) };
}

/**
 * Times synced appends. It must use nothing but its arguments and globals, because `syncProgram` serializes its source.
 */
function timeSyncs(
  files: Pick<typeof fs, "openSync" | "writeSync" | "fdatasyncSync" | "closeSync" | "rmSync">,
  path: string,
  writes: number,
  budgetMs: number,
): number[] {
  const file = files.openSync(path, "w");
  const record = Buffer.alloc(512, 1);
  const tookNs: number[] = [];
  try {
    const untilMs = performance.now() + budgetMs;
    while (tookNs.length < writes && performance.now() < untilMs) {
      const startedNs = process.hrtime.bigint();
      files.writeSync(file, record);
      files.fdatasyncSync(file);
      tookNs.push(Number(process.hrtime.bigint() - startedNs));
    }
  } finally {
    files.closeSync(file);
    files.rmSync(path, { force: true });
  }
  return tookNs;
}

/**
 * The type of the file system that holds `path`, an absolute path without symbolic links. Returns "unknown" on failure.
 */
export function filesystemOf(path: string): string {
  try {
    const mounts =
      process.platform === "linux" ? linuxMounts(fs.readFileSync("/proc/self/mounts", "utf8")) : otherMounts();
    return longestMount(path, mounts) ?? "unknown";
  } catch {
    return "unknown";
  }
}

interface Mount {
  readonly point: string;
  readonly type: string;
}

/**
 * The file system type of the deepest mount that contains `path`. Of mounts on the same point, the last hides the
 * others.
 */
export function longestMount(path: string, mounts: readonly Mount[]): string | undefined {
  let best: Mount | undefined;
  for (const mount of mounts) {
    const inside = mount.point === "/" || path === mount.point || path.startsWith(`${mount.point}/`);
    if (inside && mount.point.length >= (best?.point.length ?? 0)) best = mount;
  }
  return best?.type;
}

/** Parses /proc/self/mounts: device, mount point (with spaces as octal escapes), type, options. */
export function linuxMounts(text: string): readonly Mount[] {
  return text
    .split("\n")
    .map((line) => line.split(" "))
    .filter((fields) => fields.length >= 3)
    .map(([, point = "", type = ""]) => ({
      point: point.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8))),
      type,
    }));
}

/** Parses the output of BSD's `mount`: "/dev/disk3s1 on /System/Volumes/Data (apfs, local, journaled)". */
function otherMounts(): Mount[] {
  return execFileSync("/sbin/mount", { encoding: "utf8" })
    .split("\n")
    .map((line) => / on (.*) \(([^,)]+)/.exec(line))
    .filter((match) => match !== null)
    .map((match) => ({ point: match[1] as string, type: match[2] as string }));
}
