/** Controls etcd-ts's disk hooks, through a settings file for each member that the server reads while it runs. */

/** Small files that the harness shares with the members, by name. */
export interface SharedFiles {
  /** Replaces the file atomically, because a member may read it at any moment. */
  replace(name: string, text: string): Promise<void>;
  /** Truncates the file in place, because a member may have it open. */
  empty(name: string): Promise<void>;
  /** Resolves with "" if there is no such file. */
  read(name: string): Promise<string>;
}

/** The environment variable that gives the server the path of its settings file (mutants/entry.ts). */
export const DISK_HOOKS_VARIABLE = "FAULTLINE_DISK";

/** The name of a member's settings file. */
export function hookFileName(member: string): string {
  return `${member}.json`;
}

/** The server of any commit may read these, so their names are fixed. */
interface HookSettings {
  readonly syncDelayMs: number;
  readonly forgetful: boolean;
}

/** Implements the `MemberDisks` methods that need disk hooks, for both runtimes. */
export class DiskHooks {
  readonly #files: SharedFiles;
  readonly #settings = new Map<string, HookSettings>();
  /** Serializes the writes: two faults may update one member concurrently, and the later settings must win. */
  #written: Promise<unknown> = Promise.resolve();

  constructor(files: SharedFiles) {
    this.#files = files;
  }

  async slow(member: string, delayMs: number): Promise<void> {
    await this.#update(member, { syncDelayMs: delayMs });
    if (delayMs === 0) await this.#files.empty(delayedFileName(member));
  }

  async hasDelayedSync(member: string): Promise<boolean> {
    return (await this.#files.read(delayedFileName(member))).trim() !== "";
  }

  async dropUnsyncedWrites(member: string, enabled: boolean): Promise<void> {
    if (enabled) await this.#files.empty(unsyncedFileName(member));
    await this.#update(member, { forgetful: enabled });
  }

  async unsyncedBytes(member: string): Promise<number | null> {
    const text = await this.#files.read(unsyncedFileName(member));
    return text.trim() === "" ? null : Number(text);
  }

  #update(member: string, change: Partial<HookSettings>): Promise<void> {
    const settings = { syncDelayMs: 0, forgetful: false, ...this.#settings.get(member), ...change };
    this.#settings.set(member, settings);
    const written = this.#written.then(() => this.#files.replace(hookFileName(member), JSON.stringify(settings)));
    this.#written = written.catch(() => undefined);
    return written;
  }
}

function delayedFileName(member: string): string {
  return `${hookFileName(member)}.delayed`;
}

function unsyncedFileName(member: string): string {
  return `${hookFileName(member)}.unsynced`;
}
