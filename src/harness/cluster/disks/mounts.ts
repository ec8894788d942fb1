/**
 * Separate file systems for members that run as processes: a small tmpfs for the disk-full fault, or ext4 in a sparse
 * file for power loss. They are mounted in a mount namespace that a helper process holds. When that process exits, or
 * is killed by the watchdog, the mounts and their loop devices disappear.
 */

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { shellWord } from "../../../base/shell-word.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { runCommand } from "../../host/exec.ts";
import { logTail, ManagedProcess } from "../../host/managed-process.ts";
import type { ProcessRegistry } from "../../host/pid-registry.ts";
import { LaunchError } from "../cluster.ts";
import type { DiskNeeds } from "../disk-faults.ts";
import { CANARY, cutPower, preparePowerCut } from "./power-cut.ts";

const KEEPER_NAME = "own-disks";
const MOUNT_TIMEOUT_MS = 10_000;
const COMMAND_TIMEOUT_MS = 60_000;
/**
 * The size of a disk that should never fill up: it fits etcd's largest database, a copy and a snapshot. The file is
 * sparse.
 */
const DEFAULT_MEGABYTES = 32 * 1024;
/** Marks a file system as mounted. */
export const READY_FILE = ".mounted";

const isRoot = (): boolean => process.getuid?.() === 0;
/** Non-root users get a user namespace, in which they may mount tmpfs. */
const unshareUserFlags = (): readonly string[] => (isRoot() ? [] : ["--user", "--map-root-user"]);
const nsenterUserFlags = (): readonly string[] => (isRoot() ? [] : ["--user", "--preserve-credentials"]);

/** Returns why this host cannot mount such file systems, or null if it can. */
export function whyNoMounts(): string | null {
  const mount = ["--mount", "--propagation", "private", "mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", "/tmp"];
  const tried = spawnSync("unshare", [...unshareUserFlags(), ...mount], { stdio: "ignore" });
  const enters = spawnSync("nsenter", ["--version"], { stdio: "ignore" });
  if (tried.status === 0 && enters.status === 0) return null;
  return "it needs a small file system for each member, and mounting one requires root or user namespaces: use --runtime docker";
}

export class MountedDisks {
  readonly process: ManagedProcess;
  readonly #folders: readonly string[];
  /** For each folder, the end of its queue of operations. */
  readonly #queues = new Map<string, Promise<unknown>>();
  /**
   * Folders whose file system was not remounted after a power cut. A member started there would find no data and be
   * wrongly reported for losing it.
   */
  readonly #lost = new Set<string>();

  private constructor(keeper: ManagedProcess, folders: readonly string[]) {
    this.process = keeper;
    this.#folders = folders;
  }

  /** Mounts a file system on each of the existing `folders`. Rejects with `LaunchError`. */
  static async mount(
    folders: readonly string[],
    needs: DiskNeeds,
    { logFile, registry }: { readonly logFile: string; readonly registry: ProcessRegistry },
  ): Promise<MountedDisks> {
    if (needs.powerLoss === true) await preparePowerCut();
    const script = folders
      .flatMap((folder) => mountCommands(resolve(folder), needs))
      .map((step) => step.map(shellWord).join(" "));
    const command = ["unshare", ...unshareUserFlags(), "--mount", "--propagation", "private"];
    const keeper = ManagedProcess.start({
      name: KEEPER_NAME,
      command: [...command, "sh", "-c", `${script.join(" && ")} && exec sleep infinity`],
      logFile,
      registry,
    });
    const disks = new MountedDisks(keeper, folders);
    const isMounted = (): boolean => folders.every((folder) => existsSync(`${disks.#pathOf(folder)}/${READY_FILE}`));
    const polling = { clock: nodeClock, intervalMs: 5, timeoutMs: MOUNT_TIMEOUT_MS };
    await pollUntil(() => isMounted() || keeper.exit !== null, polling);
    if (isMounted()) return disks;
    await keeper.kill();
    throw new LaunchError(`cannot mount the members' disks: ${logTail(logFile)}`);
  }

  /** A command prefix that runs the command after it inside the mount namespace. */
  get commandPrefix(): readonly string[] {
    return ["nsenter", "--target", String(this.process.pid), ...nsenterUserFlags(), "--mount", "--wd"];
  }

  /**
   * Runs `work` with exclusive access to a folder, so that no power cut unmounts it meanwhile. `path` reaches the
   * folder from this process, which is outside the namespace. Rejects if `work` does, or if the file system is gone.
   */
  use<T>(folder: string, work: (path: string) => Promise<T>): Promise<T> {
    return this.#exclusively([folder], () => work(this.#pathOf(folder)));
  }

  /** Implements `MemberDisks.cutPower`. See power-cut.ts for `kill`. */
  cutPower(folders: readonly string[], kill: () => Promise<unknown>): Promise<number | null> {
    return this.#exclusively(folders, async () => {
      const disks = folders.map((folder) => ({ folder: this.#pathOf(folder), image: imageOf(folder) }));
      const lostBytes = await cutPower(disks, () => {
        for (const folder of folders) this.#lost.add(folder);
        return kill();
      });
      await Promise.all(folders.map((folder) => this.#remount(folder)));
      for (const { folder } of disks)
        if ((await readFile(join(folder, CANARY))).some((byte) => byte !== 0))
          throw new Error("a disk kept a write that was never synced");
      return lostBytes;
    });
  }

  /** Copies each file system's content into the folder under its mount point, so that the data outlives the mounts. */
  async save(): Promise<void> {
    for (const folder of this.#folders) {
      // A sparse copy skips the zeros of preallocated WAL segments.
      await this.use(folder, (path) => run(["cp", "-a", "--sparse=always", `${path}/.`, resolve(folder)]));
      await rm(imageOf(folder), { force: true });
    }
  }

  /** Mounting replays the ext4 journal, as after a reboot. */
  async #remount(folder: string): Promise<void> {
    await run([...this.commandPrefix, "umount", resolve(folder)]);
    await run([...this.commandPrefix, ...mountImage(resolve(folder))]);
    this.#lost.delete(folder);
  }

  #exclusively<T>(folders: readonly string[], work: () => Promise<T>): Promise<T> {
    const done = Promise.all(folders.map((folder) => this.#queues.get(folder))).then(() => {
      const lost = folders.find((folder) => this.#lost.has(folder));
      if (lost !== undefined) throw new Error(`the disk at ${lost} was not remounted after the power loss`);
      return work();
    });
    const over = done.catch(() => undefined);
    for (const folder of folders) this.#queues.set(folder, over);
    return done;
  }

  #pathOf(folder: string): string {
    return `/proc/${this.process.pid}/root${resolve(folder)}`;
  }
}

type Command = readonly string[];

function mountCommands(folder: string, { megabytes = DEFAULT_MEGABYTES, powerLoss }: DiskNeeds): readonly Command[] {
  const ready = ["touch", join(folder, READY_FILE)];
  if (powerLoss !== true)
    return [["mount", "-t", "tmpfs", "-o", `size=${megabytes}m,mode=700`, "tmpfs", folder], ready];
  // A new sparse file reads as zeros, so the inode tables and the journal need no initialization.
  const lazily = ["-E", "lazy_itable_init=1,lazy_journal_init=1,nodiscard"];
  return [
    ["truncate", "--size", `${megabytes}M`, imageOf(folder)],
    ["mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-N", "4096", ...lazily, imageOf(folder)],
    mountImage(folder),
    ["rmdir", join(folder, "lost+found")],
    ["chmod", "700", folder],
    ["dd", "if=/dev/zero", `of=${join(folder, CANARY)}`, "count=1", "status=none"],
    ["sync", "--file-system", folder],
    ready,
  ];
}

/** Keeps ext4's default durability options, so a member loses here what it would lose in production. */
function mountImage(folder: string): Command {
  return ["mount", "-t", "ext4", "-o", "loop,noinit_itable", imageOf(folder), folder];
}

function imageOf(folder: string): string {
  return `${folder}.ext4`;
}

async function run(command: Command): Promise<void> {
  const options = { environment: process.env, signal: new AbortController().signal, timeoutMs: COMMAND_TIMEOUT_MS };
  if ((await runCommand(command, options)) === null) throw new Error(`${command[0]} is not installed`);
}
