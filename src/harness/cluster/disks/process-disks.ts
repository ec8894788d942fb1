/** Disk faults for members whose data is in the run folder: processes, and the containers of a target file. */
import type { Dirent } from "node:fs";
import { mkdir, open, readdir, readFile, rename, rm, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { Prng } from "../../../base/prng.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { throttleContainer, throttleProcess, whyNoThrottle } from "../../host/cgroup-io.ts";
import { hasExited } from "../../host/pid.ts";
import type { ServerBuild } from "../../targets/target.ts";
import {
  type Corruption,
  type CorruptionSite,
  type DiskFaultType,
  type MemberDisks,
  type Regulation,
  type SyncFeedback,
  whyUnsupported,
} from "../disk-faults.ts";
import { memberDataDir } from "../paths.ts";
import { corruptFile } from "./corrupt-file.ts";
import { DiskHooks, hookFileName, type SharedFiles } from "./disk-hooks.ts";
import { fillUp } from "./fill.ts";
import { MemberThrottle } from "./member-throttle.ts";
import { type MountedDisks, READY_FILE, whyNoMounts } from "./mounts.ts";
import { CANARY, whyNoPowerCut } from "./power-cut.ts";
import { Regulator } from "./regulator.ts";
import { fixedWritesPerSecond, nominalWritesPerSecond } from "./write-limit.ts";

const BALLAST = "ballast";
const HOOKS_FOLDER = "disks";

/** What writes to a member's disk. */
export interface DiskWriter {
  /** The ID of its first process on this host. Null while the member is down. */
  readonly pid: number | null;
  readonly isContainer?: boolean;
  /** Sends SIGKILL before it returns, and resolves when the member has exited. */
  kill(): Promise<void>;
}

interface ProcessDisksOptions {
  readonly runDir: string;
  readonly target: ServerBuild;
  /** Returns the members' dedicated file systems, or null if they write to the host's own. */
  readonly mounts: () => MountedDisks | null;
  readonly writerOf: (member: string) => DiskWriter;
}

/** A member's I/O limit. */
interface Throttled {
  readonly throttle: MemberThrottle;
  /** Null if the limit is fixed. */
  readonly regulator: Regulator | null;
}

/**
 * The disks of members that run as processes. A server with disk hooks delays its own syncs; any other is slowed down
 * by a cgroup I/O limit.
 */
export class ProcessDisks extends DiskHooks implements MemberDisks {
  readonly #options: ProcessDisksOptions;
  readonly #throttled = new Map<string, Throttled>();
  /** Each member's mean sync before its first limit. Its later means include the syncs that were delayed. */
  readonly #usualSyncMs = new Map<string, number>();

  constructor(options: ProcessDisksOptions) {
    super(filesIn(join(options.runDir, HOOKS_FOLDER)));
    this.#options = options;
  }

  /** Runs `work` on the member's data directory, and keeps power cuts from unmounting it meanwhile. */
  async use<T>(member: string, work: (folder: string) => Promise<T>): Promise<T> {
    const folder = memberDataDir(this.#options.runDir, member);
    return await (this.#options.mounts()?.use(folder, work) ?? work(folder));
  }

  async fill(member: string): Promise<number> {
    return await this.#mounts.use(memberDataDir(this.#options.runDir, member), async (folder) => {
      const file = await open(join(folder, BALLAST), "a");
      try {
        return await fillUp((zeros) => file.write(zeros).then(({ bytesWritten }) => bytesWritten, zeroIfFull));
      } finally {
        await file.close();
      }
    });
  }

  async unfill(member: string): Promise<void> {
    await this.use(member, (folder) => removeDurably(folder, (name) => name === BALLAST));
  }

  /** Deletes all of the member's data. */
  async empty(member: string): Promise<void> {
    await this.use(member, (folder) => removeDurably(folder, (name) => name !== CANARY));
  }

  async freeBytes(member: string): Promise<number> {
    const { bavail, bsize } = await this.use(member, (folder) => statfs(folder));
    return bavail * bsize;
  }

  async hasData(member: string): Promise<boolean> {
    const isData = (entry: Dirent): boolean => entry.isFile() && ![BALLAST, CANARY, READY_FILE].includes(entry.name);
    return await this.use(member, (folder) => containsAny(folder, isData));
  }

  override async slow(member: string, delayMs: number, feedback?: SyncFeedback): Promise<void> {
    if (this.#options.target.capabilities.includes("disk-hooks")) await super.slow(member, delayMs);
    else await this.use(member, async (folder) => this.#throttle(member, folder, delayMs, feedback));
  }

  /** Call it at each start of a member: its new process gets the limit of its disk. */
  started(member: string): void {
    const throttle = this.#throttled.get(member)?.throttle;
    if (throttle === undefined) return;
    this.use(member, async (folder) => this.#limitProcess(member, folder)).catch((error) => throttle.fail(error));
  }

  delayedWrites(member: string): number | null {
    return this.#throttled.get(member)?.throttle.writes() ?? null;
  }

  regulation(member: string): Regulation | null {
    return this.#throttled.get(member)?.regulator?.status() ?? null;
  }

  async cutPower(members: readonly string[]): Promise<number | null> {
    const { runDir, writerOf } = this.#options;
    const folders = members.map((member) => memberDataDir(runDir, member));
    return await this.#mounts.cutPower(folders, () => Promise.all(members.map((member) => writerOf(member).kill())));
  }

  async corrupt(member: string, corruption: Corruption, prng: Prng): Promise<CorruptionSite> {
    return await this.use(member, (folder) => corruptFile(folder, corruption, prng));
  }

  /** Removes all I/O limits. */
  close(): void {
    for (const member of this.#throttled.keys()) this.#unthrottle(member);
  }

  #throttle(member: string, folder: string, delayMs: number, feedback: SyncFeedback | undefined): void {
    this.#unthrottle(member);
    if (delayMs === 0) return;
    const limit = feedback === undefined ? fixedWritesPerSecond(delayMs) : nominalWritesPerSecond(delayMs);
    const throttle = new MemberThrottle(limit, nodeClock);
    let regulator: Regulator | null = null;
    if (feedback !== undefined) {
      const { count, sumSeconds } = feedback.atStart;
      // A member that is down has no usual sync yet, so its syncs are regulated to the delay alone.
      const usualSyncMs = count === 0 ? 0 : getOrAdd(this.#usualSyncMs, member, () => (sumSeconds * 1000) / count);
      regulator = new Regulator({ throttle, delayMs, usualSyncMs, feedback, clock: nodeClock });
    }
    this.#throttled.set(member, { throttle, regulator });
    this.#limitProcess(member, folder);
  }

  /** Has no effect while the member is down, or its disk is not slow. */
  #limitProcess(member: string, folder: string): void {
    const { pid, isContainer } = this.#options.writerOf(member);
    const throttle = isContainer ? throttleContainer : throttleProcess;
    if (pid === null) return;
    try {
      this.#throttled.get(member)?.throttle.attach((limit) => throttle(pid, folder, limit));
    } catch (error) {
      if (!hasExited(pid)) throw error;
    }
  }

  #unthrottle(member: string): void {
    const throttled = this.#throttled.get(member);
    throttled?.regulator?.stop();
    throttled?.throttle.end();
    this.#throttled.delete(member);
  }

  get #mounts(): MountedDisks {
    const mounts = this.#options.mounts();
    if (mounts === null) throw new Error("the members were launched without separate file systems");
    return mounts;
  }
}

/** Returns why processes of this build cannot have the disk fault on this machine, or null if they can. */
export function whyNoDiskFault(build: ServerBuild, fault: DiskFaultType): string | null {
  const unsupported = whyUnsupported(build, fault);
  if (unsupported !== null) return unsupported;
  if (fault === "full") return cached(whyNoMounts);
  if (fault === "power-loss")
    return cached(whyNoPowerCut) ?? (cached(whyNoMounts) && "root is not permitted to mount file systems here");
  return fault === "slow" && !build.capabilities.includes("disk-hooks") ? whyNoThrottle() : null;
}

/** Returns why a role's containers cannot have the disk fault, or null. A full disk needs a loop device too. */
export function whyNoRoleDiskFault(build: ServerBuild, fault: DiskFaultType): string | null {
  return whyNoDiskFault(build, fault === "full" ? "power-loss" : fault);
}

const HOST_CHECKS = new Map<() => string | null, string | null>();

/** Runs each check of the host once: checks spawn programs synchronously, and a nemesis calls them during the load. */
function cached(ask: () => string | null): string | null {
  if (!HOST_CHECKS.has(ask)) HOST_CHECKS.set(ask, ask());
  return HOST_CHECKS.get(ask) ?? null;
}

/** The path of a member's settings file for the disk hooks. */
export function hookFile(runDir: string, member: string): string {
  return join(runDir, HOOKS_FOLDER, hookFileName(member));
}

function filesIn(folder: string): SharedFiles {
  const write = async (name: string, text: string): Promise<void> => {
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, name), text);
  };
  return {
    async replace(name, text) {
      await write(`${name}.new`, text);
      await rename(join(folder, `${name}.new`), join(folder, name));
    },
    empty: (name) => write(name, ""),
    read: (name) => readFile(join(folder, name), "utf8").catch(() => ""),
  };
}

/** Deletes the matching files and then syncs the folder, or a power loss would bring them back. */
async function removeDurably(folder: string, shouldRemove: (name: string) => boolean): Promise<void> {
  for (const name of (await readdir(folder)).filter(shouldRemove)) await rm(join(folder, name), { recursive: true });
  const handle = await open(folder, "r");
  await handle.sync().finally(() => handle.close());
}

/** Searches a folder, breadth first. The member may delete parts of it meanwhile. */
async function containsAny(top: string, matches: (entry: Dirent) => boolean): Promise<boolean> {
  const folders = [top];
  for (const folder of folders)
    for (const entry of await readdir(folder, { withFileTypes: true }).catch(() => [])) {
      if (matches(entry)) return true;
      if (entry.isDirectory()) folders.push(join(folder, entry.name));
    }
  return false;
}

/** Turns ENOSPC into a write of 0 bytes. */
function zeroIfFull(error: NodeJS.ErrnoException): 0 {
  if (error.code === "ENOSPC") return 0;
  throw error;
}
