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
export const TOLD_VARIABLE = "FAULTLINE_DISK";

/** The file that a member's program reads to know how its disk is to behave. */
export function toldName(member: string): string {
  return `${member}.json`;
}

interface Told {
  readonly syncDelayMs: number;
  readonly forgetful: boolean;
}

/** Tells this package's server to be slow with its disk, or forgetful, in either runtime. The steps are those of `MemberDisks`. */
export class ToldDisks {
  readonly #files: SharedFiles;
  readonly #told = new Map<string, Told>();
  /** Two faults may tell a member something at once, and the later text has to stay. */
  #written: Promise<unknown> = Promise.resolve();

  constructor(files: SharedFiles) {
    this.#files = files;
  }

  async slow(member: string, delayMs: number): Promise<void> {
    await this.#tell(member, { syncDelayMs: delayMs });
  }

  async dropUnsyncedWrites(member: string, isForgetful: boolean): Promise<void> {
    if (isForgetful) await this.#files.empty(unsyncedName(member));
    await this.#tell(member, { forgetful: isForgetful });
  }

  async unsyncedBytes(member: string): Promise<number | null> {
    const text = await this.#files.read(unsyncedName(member));
    return text.trim() === "" ? null : Number(text);
  }

  #tell(member: string, change: Partial<Told>): Promise<void> {
    const told = { syncDelayMs: 0, forgetful: false, ...this.#told.get(member), ...change };
    this.#told.set(member, told);
    const written = this.#written.then(() => this.#files.replace(toldName(member), JSON.stringify(told)));
    this.#written = written.catch(() => undefined);
    return written;
  }
}

function unsyncedName(member: string): string {
  return `${toldName(member)}.unsynced`;
}
