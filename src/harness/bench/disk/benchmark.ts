/** Runs the disk tests in a temporary folder, within a time budget. */

import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { filesystemOf, isInMemory } from "../../host/environment.ts";
import { isSystemError } from "../../model/exit.ts";
import { formatCount } from "../../model/format.ts";
import { decideOutcome, type Evidence, interruptEvidence, type Outcome } from "../../model/outcome.ts";
import { RunError } from "../../run/error.ts";
import { Series, type SeriesContext } from "../../run/series/series.ts";
import {
  DISK_TESTS,
  type DiskTest,
  type DiskTestResult,
  evidenceOfTest,
  resultOfTest,
  type TestFile,
} from "./tests.ts";

/** How long the tests may block the event loop before signals are handled. */
const YIELD_EVERY_MS = 50;
const CHUNK_BYTES = 1 << 20;
const FILL_BYTES = 4096;

export interface DiskResult {
  readonly outcome: Outcome;
  readonly directory: string;
  readonly filesystem: string;
  readonly tests: readonly DiskTestResult[];
  readonly writtenBytes: number;
}

/**
 * Measures the disk that holds `directory`, and removes its files again. The budget is checked between operations.
 * Rejects with `RunError` if `directory` is not a directory or cannot be written.
 */
export async function benchmarkDisk(directory: string, budgetMs: number, context: SeriesContext): Promise<DiskResult> {
  const series = new Series(context, { budgetMs });
  const tests: DiskTestResult[] = [];
  let writtenBytes = 0;
  let folder: string | null = null;
  try {
    if (fs.statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw new RunError(`${directory} is not a directory`, "usage");
    // The files keep their names until the end, because btrfs and ZFS skip the sync of an unlinked file.
    folder = fs.mkdtempSync(join(directory, "faultline-disk-"));
    for (const index of series.steps(DISK_TESTS.length)) {
      const test = DISK_TESTS[index] as DiskTest;
      context.progress.log(`${test.name}: ${test.description}`);
      const file = new RealFile(join(folder, String(index)));
      try {
        file.prepare(test);
        // Each test gets an equal share of the time that is left.
        const reserveMs = series.leftMs * (1 - 1 / (DISK_TESTS.length - index));
        tests.push(resultOfTest(test, await timeOperations(test, file, series, reserveMs)));
      } finally {
        writtenBytes += file.close();
      }
    }
  } catch (error) {
    if (!isSystemError(error)) throw error;
    throw new RunError(`cannot write to ${directory}: ${error.message}`, "environment");
  } finally {
    if (folder !== null) fs.rmSync(folder, { recursive: true, force: true });
  }
  const filesystem = filesystemOf(fs.realpathSync(directory));
  const evidence = [
    ...interruptEvidence("bench", context.interruption.by),
    ...tests.map(evidenceOfTest),
    ...memoryEvidence(directory, filesystem),
  ];
  const expected = DISK_TESTS.map(({ name }) => name);
  return { outcome: decideOutcome(expected, evidence), directory, filesystem, tests, writtenBytes };
}

/** Times the test's operations in nanoseconds, until all are done, an interrupt, or only `reserveMs` is left. */
export async function timeOperations(
  test: DiskTest,
  file: TestFile,
  series: Series,
  reserveMs: number,
): Promise<readonly number[]> {
  const tookNs: number[] = [];
  let yieldedMs = series.elapsedMs;
  for (const index of series.steps(test.operations, () => reserveMs)) {
    const startMs = series.elapsedMs;
    test.operate(file, index);
    tookNs.push(Math.round((series.elapsedMs - startMs) * 1e6));
    if (series.elapsedMs - yieldedMs < YIELD_EVERY_MS) continue;
    series.context.progress.status(`${test.name}: ${formatCount(index + 1)} of ${formatCount(test.operations)}`);
    await nextTurn();
    yieldedMs = series.elapsedMs;
  }
  return tookNs;
}

export function memoryEvidence(directory: string, filesystem: string): readonly Evidence[] {
  if (!isInMemory(filesystem)) return [];
  const summary = `No disk was tested: ${directory} is on ${filesystem}, a file system in memory, where syncs cost nothing and a reboot loses the data`;
  const advice = "Pass a directory on the disk that will hold etcd's data.";
  return [{ subject: "file system", kind: "inconclusive", cause: "nothing-to-check", summary, advice }];
}

/** A file with blocking calls, whose timing includes no wait for Node's thread pool. */
class RealFile implements TestFile {
  readonly #descriptor: number;
  /** Random, so that a compressing file system cannot shrink the writes. */
  readonly #data = randomBytes(CHUNK_BYTES);
  #writtenBytes = 0;

  constructor(path: string) {
    this.#descriptor = fs.openSync(path, "wx");
  }

  /** Gives the file its final size. etcd does so too, which spares each sync the update of the size. */
  prepare({ fileBytes, overwrites }: DiskTest): void {
    fs.ftruncateSync(this.#descriptor, fileBytes);
    // Fill page by page: after larger writes, Linux caches the file in large folios and writes them back whole.
    for (let offset = 0; overwrites && offset < fileBytes; offset += FILL_BYTES) this.write(offset, FILL_BYTES);
    fs.fsyncSync(this.#descriptor);
  }

  write(offset: number, bytes: number): void {
    const from = this.#writtenBytes % (CHUNK_BYTES - bytes);
    for (let done = 0; done < bytes;)
      done += fs.writeSync(this.#descriptor, this.#data, from + done, bytes - done, offset + done);
    this.#writtenBytes += bytes;
  }

  sync(): void {
    fs.fdatasyncSync(this.#descriptor);
  }

  /** Returns the number of bytes that were written. */
  close(): number {
    fs.closeSync(this.#descriptor);
    return this.#writtenBytes;
  }
}
