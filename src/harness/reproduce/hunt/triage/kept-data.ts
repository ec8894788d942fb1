/** Limits the members' data directories that a hunt keeps, which are most of the size of a failed run's folder. */
import { allocatedBytes, filesIn, findConfined, removeConfined } from "../../../stored/confined-path.ts";
import { RUN_FILES } from "../../../stored/run-files.ts";
import type { DiagnosedRun } from "./groups.ts";

const KEPT_BYTES_MAX = 200e6;

export class KeptData {
  readonly #causes = new Set<string>();
  #leftBytes: number;

  constructor(bytesMax: number = KEPT_BYTES_MAX) {
    this.#leftBytes = bytesMax;
  }

  /** Keeps the data of one run for each unknown cause while it fits, and deletes all other. Throws system errors. */
  trim({ folder, diagnoses = [] }: Pick<DiagnosedRun, "folder" | "diagnoses">): void {
    const data = folder === "" ? null : findConfined(folder, RUN_FILES.data, "folder");
    if (data === null) return;
    const lacking = diagnoses.filter(({ cause, match }) => match?.isAffected !== true && !this.#causes.has(cause));
    const bytes = allocatedBytes(filesIn(data));
    if (lacking.length === 0 || bytes > this.#leftBytes) {
      removeConfined(data);
      return;
    }
    this.#leftBytes -= bytes;
    for (const { cause } of lacking) this.#causes.add(cause);
  }
}
