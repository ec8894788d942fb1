/** Checks consecutive stored epochs again, without changing the run's files. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ArchiveEntry } from "../../checks/epochs/archive.ts";
import type { Carry } from "../../checks/epochs/step.ts";
import type { Checked } from "../../model/verdict.ts";
import { archiveFolder, epochFolder } from "../../stored/epochs/files.ts";
import { HistoryError } from "../../stored/reader.ts";
import { RunFileError } from "../../stored/run-file-error.ts";
import { ArchiveFiles } from "./archive-files.ts";
import { loadCarry } from "./carry-files.ts";
import { checkStoredEpoch, type EpochInput } from "./step.ts";

/**
 * Only the first epoch of a chain starts from the state that the run stored. The others start from what the chain has
 * computed, which may differ, so it archives into a temporary folder. The creator must call `close`.
 */
export class EpochChain {
  readonly #folder: string;
  #carry: Carry | null = null;
  #first = 1;
  #next = 1;
  #scratch: string | null = null;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Begins a new chain after a gap. Resolves with null if the state for that is gone. Rejects with `RunFileError`. */
  async check(input: EpochInput): Promise<Checked | null> {
    const { epoch } = input.facts;
    if (epoch !== this.#next && !this.#beginAt(epoch)) return null;
    const archive = { read: (partition: number) => this.#archived(partition) };
    const { result } = await checkStoredEpoch(this.#folder, this.#carry, archive, input).catch((error: Error) => {
      // Damage to the archive, or to a carry without a checksum, shows only when the checker uses it.
      if (this.#first === 1 || error instanceof RunFileError || "code" in error) throw error;
      const path = epochFolder(this.#folder, this.#first);
      throw new HistoryError(`${path}: its carry or the run's archive is damaged (${error.message})`);
    });
    this.#carry = result.carry;
    this.#next = epoch + 1;
    if (result.archived.length > 0) {
      this.#scratch ??= mkdtempSync(join(tmpdir(), "faultline-check-"));
      new ArchiveFiles(this.#scratch).add(result.archived);
    }
    return result;
  }

  close(): void {
    if (this.#scratch !== null) rmSync(this.#scratch, { recursive: true, force: true });
    this.#scratch = null;
  }

  #beginAt(epoch: number): boolean {
    const carry = loadCarry(this.#folder, epoch);
    if (carry === null) return false;
    this.close();
    this.#carry = carry;
    this.#first = epoch;
    return true;
  }

  #archived(partition: number): readonly ArchiveEntry[] {
    const stored = new ArchiveFiles(archiveFolder(this.#folder)).read(partition);
    const own = this.#scratch === null ? [] : new ArchiveFiles(this.#scratch).read(partition);
    // The archive numbers epochs from 0.
    return stored.filter(({ epoch }) => epoch + 1 < this.#first).concat(own);
  }
}
