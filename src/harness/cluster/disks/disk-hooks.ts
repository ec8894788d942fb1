/** Small files that the harness shares with the members, by name. */
export interface SharedFiles {
  /** In one step, since a member reads it at any moment. */
  replace(name: string, text: string): Promise<void>;
  /** Empties the file that is there, which a member may have open. */
  empty(name: string): Promise<void>;
  /** Empty where there is no such file. */
  read(name: string): Promise<string>;
}

/** The variable by which this package's server hears where that file is (mutants/main.ts). */
export const DISK_HOOKS_VARIABLE = "FAULTLINE_DISK";

/** The file that a member's program reads to know how its disk is to behave. */
export function hookFileName(member: string): string {
  return `${member}.json`;
}

interface HookSettings {
  readonly syncDelayMs: number;
  readonly forgetful: boolean;
}

/** Tells this package's server to be slow with its disk, or forgetful, in either runtime. The steps are those of `MemberDisks`. */
export class DiskHooks {
  readonly #files: SharedFiles;
  readonly #settings = new Map<string, HookSettings>();
  /** Two faults may tell a member something at once, and the later text has to stay. */
  #written: Promise<unknown> = Promise.resolve();

  constructor(files: SharedFiles) {
    this.#files = files;
  }

  async slow(member: string, delayMs: number): Promise<void> {
    await this.#update(member, { syncDelayMs: delayMs });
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

function unsyncedFileName(member: string): string {
  return `${hookFileName(member)}.unsynced`;
}
