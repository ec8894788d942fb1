/**
 * File systems of their own for members that are processes. Those that are to get full are small and in memory; those that are to lose power
 * are ext4 in a sparse file beside the member's folder. They are mounted in a mount namespace that a process keeps: when that ends, also
 * because the harness was killed and its next start sweeps up, they are gone, and so are their loop devices.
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
/** Of a disk that is not meant to get full: etcd's largest store, its copy and a snapshot fit. Only what is written takes room. */
const DEFAULT_MEGABYTES = 32 * 1024;
const READY_FILE = ".mounted";

const isRoot = (): boolean => process.getuid?.() === 0;
/** Whoever is not root is so in a user namespace, and there may mount what is in memory. */
const unshareUserFlags = (): readonly string[] => (isRoot() ? [] : ["--user", "--map-root-user"]);
const nsenterUserFlags = (): readonly string[] => (isRoot() ? [] : ["--user", "--preserve-credentials"]);

/** Why they cannot be had here; null when they can. */
export function whyNoMounts(): string | null {
  const mount = ["--mount", "--propagation", "private", "mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", "/tmp"];
  const tried = spawnSync("unshare", [...unshareUserFlags(), ...mount], { stdio: "ignore" });
  const enters = spawnSync("nsenter", ["--version"], { stdio: "ignore" });
  if (tried.status === 0 && enters.status === 0) return null;
  return "members need small file systems of their own for it, and only root, or whoever Linux lets make a user namespace, can mount them: take --runtime docker";
}

export class MountedDisks {
  readonly process: ManagedProcess;
  readonly #folders: readonly string[];
  /** By folder: resolves when the last one who asked for it is done. */
  readonly #queues = new Map<string, Promise<unknown>>();
  /** Folders whose file system did not come back. A member that started there would find no data, and be blamed for it. */
  readonly #lost = new Set<string>();

  private constructor(keeper: ManagedProcess, folders: readonly string[]) {
    this.process = keeper;
    this.#folders = folders;
  }

  /** One in each of these folders, which are there. Rejects with LaunchError. */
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
      ...{ logFile, registry },
    });
    const disks = new MountedDisks(keeper, folders);
    const isMounted = (): boolean => folders.every((folder) => existsSync(`${disks.#pathOf(folder)}/${READY_FILE}`));
    const polling = { clock: nodeClock, intervalMs: 5, timeoutMs: MOUNT_TIMEOUT_MS };
    await pollUntil(() => isMounted() || keeper.exit !== null, polling);
    if (isMounted()) return disks;
    await keeper.kill();
    throw new LaunchError(`the members' disks could not be mounted: ${logTail(logFile)}`);
  }

  /** The command in front of one that is to see them. */
  get commandPrefix(): readonly string[] {
    return ["nsenter", "--target", String(this.process.pid), ...nsenterUserFlags(), "--mount", "--wd"];
  }

  /**
   * Does `work` with one of the folders, after all who asked for it before: no loss of power takes the file system away meanwhile. `path` is
   * where the folder is for this process, which does not see the mounts. Rejects as `work`, or when the file system is gone.
   */
  use<T>(folder: string, work: (path: string) => Promise<T>): Promise<T> {
    return this.#exclusively([folder], () => work(this.#pathOf(folder)));
  }

  /** As `MemberDisks.cutPower`, with `kill` as power-cut.ts has it. */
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
          throw new Error("a disk has kept a write that was never synced");
      return lostBytes;
    });
  }

  /** Copies what is on them to where they are mounted: there it stays, as the data of other members does. */
  async save(): Promise<void> {
    for (const folder of this.#folders) {
      // What etcd has set aside for its log is zeros, and need not be written.
      await this.use(folder, (path) => run(["cp", "-a", "--sparse=always", `${path}/.`, resolve(folder)]));
      await rm(imageOf(folder), { force: true });
    }
  }

  /** ext4 replays its journal, as after a boot. */
  async #remount(folder: string): Promise<void> {
    await run([...this.commandPrefix, "umount", resolve(folder)]);
    await run([...this.commandPrefix, ...mountImage(resolve(folder))]);
    this.#lost.delete(folder);
  }

  #exclusively<T>(folders: readonly string[], work: () => Promise<T>): Promise<T> {
    const done = Promise.all(folders.map((folder) => this.#queues.get(folder))).then(() => {
      const lost = folders.find((folder) => this.#lost.has(folder));
      if (lost !== undefined) throw new Error(`the disk at ${lost} did not come back after its loss of power`);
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
  // A new sparse file is zeros already, so that neither tables nor the journal need to be written.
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

/** What is durable, and when, is left as ext4 has it by itself: what a member loses here it would lose in production. */
function mountImage(folder: string): Command {
  return ["mount", "-t", "ext4", "-o", "loop,noinit_itable", imageOf(folder), folder];
}

function imageOf(folder: string): string {
  return `${folder}.ext4`;
}

async function run(command: Command): Promise<void> {
  const options = { environment: process.env, signal: new AbortController().signal, timeoutMs: COMMAND_TIMEOUT_MS };
  if ((await runCommand(command, options)) === null) throw new Error(`${command[0]} is not on this machine`);
}
