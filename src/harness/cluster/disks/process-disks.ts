import { mkdir, open, readdir, readFile, rename, rm, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Prng } from "../../../base/prng.ts";
import { throttle, whyNoThrottle } from "../../host/cgroup-io.ts";
import type { Corruption, CorruptionSite, DiskFaultType, MemberDisks } from "../disk-faults.ts";
import { whyUnsupported } from "../disk-faults.ts";
import type { MemberSupervisor } from "../driver.ts";
import { memberDataDir } from "../paths.ts";
import type { ServerBuild } from "../targets/target.ts";
import { corruptFile } from "./corrupt-file.ts";
import { DiskHooks, hookFileName, type SharedFiles } from "./disk-hooks.ts";
import { fillUp } from "./fill.ts";
import { type MountedDisks, whyNoMounts } from "./mounts.ts";
import { CANARY, whyNoPowerCut } from "./power-cut.ts";

const BALLAST = "ballast";
const HOOKS_FOLDER = "disks";
/** What a file system writes for a sync of a log's last record, and for its own records, at the least. */
const WRITES_PER_SYNC = 2;

export interface ProcessDisksOptions {
  readonly runDir: string;
  readonly target: ServerBuild;
  /** Returns null if the members write to the host's own file system. */
  readonly mounts: () => MountedDisks | null;
  readonly supervisorOf: (member: string) => Pick<MemberSupervisor, "pid" | "kill">;
}

/**
 * The disks of members that are processes. Our own server is told by a file to be slow with its disk, or forgetful; what Go etcd writes is held
 * up by the system.
 */
export class ProcessDisks extends DiskHooks implements MemberDisks {
  readonly #options: ProcessDisksOptions;
  /** Each with how to end it. */
  readonly #throttles = new Map<string, () => void>();

  constructor(options: ProcessDisksOptions) {
    super(filesIn(join(options.runDir, HOOKS_FOLDER)));
    this.#options = options;
  }

  /** Does `work` with the member's data folder while no loss of power takes that away. */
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

  /** Removes all that the member has stored. */
  async empty(member: string): Promise<void> {
    await this.use(member, (folder) => removeDurably(folder, (name) => name !== CANARY));
  }

  async freeBytes(member: string): Promise<number> {
    const { bavail, bsize } = await this.use(member, (folder) => statfs(folder));
    return bavail * bsize;
  }

  override async slow(member: string, delayMs: number): Promise<void> {
    if (this.#options.target.capabilities.includes("disk-hooks")) await super.slow(member, delayMs);
    else await this.use(member, async (folder) => this.#throttle(member, folder, delayMs));
  }

  async cutPower(members: readonly string[]): Promise<number | null> {
    const { runDir, supervisorOf } = this.#options;
    const folders = members.map((member) => memberDataDir(runDir, member));
    return await this.#mounts.cutPower(folders, () =>
      Promise.all(members.map((member) => supervisorOf(member).kill())),
    );
  }

  async corrupt(member: string, corruption: Corruption, prng: Prng): Promise<CorruptionSite> {
    return await this.use(member, (folder) => corruptFile(folder, corruption, prng));
  }

  /** Ends what holds members up. */
  close(): void {
    for (const end of this.#throttles.values()) end();
    this.#throttles.clear();
  }

  #throttle(member: string, folder: string, delayMs: number): void {
    this.#throttles.get(member)?.();
    this.#throttles.delete(member);
    if (delayMs === 0) return;
    const { pid } = this.#options.supervisorOf(member);
    if (pid === null) throw new Error(`${member} is down`);
    const writesPerSecond = Math.max(1, Math.round((WRITES_PER_SYNC * 1000) / delayMs));
    this.#throttles.set(member, throttle(pid, folder, writesPerSecond));
  }

  get #mounts(): MountedDisks {
    const mounts = this.#options.mounts();
    if (mounts === null) throw new Error("the members were launched without disks of their own");
    return mounts;
  }
}

/** Returns why processes of this build cannot have the disk fault on this machine, or null if they can. */
export function whyNoDiskFault(build: ServerBuild, fault: DiskFaultType): string | null {
  const unsupported = whyUnsupported(build, fault);
  if (unsupported !== null) return unsupported;
  if (fault === "full") return cached(whyNoMounts);
  if (fault === "power-loss")
    return cached(whyNoPowerCut) ?? (cached(whyNoMounts) && "this root may not mount file systems");
  return fault === "slow" && !build.capabilities.includes("disk-hooks") ? whyNoThrottle() : null;
}

const HOST_CHECKS = new Map<() => string | null, string | null>();

/** Asks once: asking starts programs and holds this process up, and a nemesis asks in the middle of the load. */
function cached(ask: () => string | null): string | null {
  if (!HOST_CHECKS.has(ask)) HOST_CHECKS.set(ask, ask());
  return HOST_CHECKS.get(ask) ?? null;
}

/** What a member's program reads to know how to be with its disk. */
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

/** The folder is synced, or a loss of power would bring back what was removed. */
async function removeDurably(folder: string, shouldRemove: (name: string) => boolean): Promise<void> {
  for (const name of (await readdir(folder)).filter(shouldRemove)) await rm(join(folder, name), { recursive: true });
  const handle = await open(folder, "r");
  await handle.sync().finally(() => handle.close());
}

/** Written: nothing more. */
function zeroIfFull(error: NodeJS.ErrnoException): 0 {
  if (error.code === "ENOSPC") return 0;
  throw error;
}
