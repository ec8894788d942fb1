/** The two tests of `bench disk`: etcd's write patterns, their latency limits, and the result of a measurement. */
import { Histogram } from "../../../base/histogram.ts";
import { rankOf, samplesNeeded, summaryOf } from "../../metrics/percentiles.ts";
import { formatCount, formatDuration } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { LatencySummary } from "../../model/samples.ts";

/** The file that a test writes to. Both methods block until they are done. */
export interface TestFile {
  write(offset: number, bytes: number): void;
  /** Makes the written data durable, as fdatasync does. */
  sync(): void;
}

export interface DiskTest {
  readonly name: string;
  readonly description: string;
  /** etcd's limit on the p99 latency. */
  readonly limitNs: number;
  /** The number of operations in a complete test. */
  readonly operations: number;
  readonly fileBytes: number;
  /** Whether the file is filled before the test, so that the test overwrites allocated blocks. */
  readonly overwrites: boolean;
  /** Performs the `index`-th operation. */
  operate(file: TestFile, index: number): void;
}

const RECORD_BYTES = 2300;
const RECORDS = 10_000;
const PAGE_BYTES = 4096;
const PAGES = 2048;
const META_PAGES = 2;
const PAGES_PER_COMMIT = 16;
/** A prime stride, which scatters a commit's pages over the file. */
const PAGE_STRIDE = 257;

/** The limits are those of etcd's hardware guide and FAQ. The WAL pattern is the one of the customary fio test. */
export const DISK_TESTS: readonly DiskTest[] = [
  {
    name: "WAL fsync",
    description: `append ${formatCount(RECORD_BYTES)} bytes, fdatasync`,
    limitNs: 10e6,
    operations: RECORDS,
    fileBytes: RECORDS * RECORD_BYTES,
    overwrites: false,
    operate(file, index) {
      file.write(index * RECORD_BYTES, RECORD_BYTES);
      file.sync();
    },
  },
  {
    name: "backend commit",
    description: `overwrite ${PAGES_PER_COMMIT} scattered pages, fdatasync, overwrite the meta page, fdatasync`,
    limitNs: 25e6,
    operations: 1000,
    fileBytes: (META_PAGES + PAGES) * PAGE_BYTES,
    overwrites: true,
    operate(file, index) {
      for (let page = index * PAGES_PER_COMMIT; page < (index + 1) * PAGES_PER_COMMIT; page++)
        file.write((META_PAGES + ((page * PAGE_STRIDE) % PAGES)) * PAGE_BYTES, PAGE_BYTES);
      file.sync();
      file.write((index % META_PAGES) * PAGE_BYTES, PAGE_BYTES);
      file.sync();
    },
  },
];

/** The measurements of one test, as `bench disk --json` prints them. */
export interface DiskTestResult extends Pick<DiskTest, "name" | "description" | "limitNs"> {
  readonly latency: LatencySummary;
  /** The number of operations that took `limitNs` or longer. */
  readonly overLimit: number;
}

export function resultOfTest({ name, description, limitNs }: DiskTest, tookNs: readonly number[]): DiskTestResult {
  const histogram = new Histogram();
  for (const ns of tookNs) histogram.record(ns);
  const overLimit = tookNs.filter((ns) => ns >= limitNs).length;
  return { name, description, limitNs, latency: summaryOf(histogram), overLimit };
}

/**
 * Compares a test's p99 with its limit. A slow disk may not complete enough operations for a p99 in time. It still
 * fails once more of them exceeded the limit than the smallest sufficient sample may contain.
 */
export function evidenceOfTest({ name: subject, limitNs, latency, overLimit }: DiskTestResult): Evidence {
  const { count, p99Ns } = latency;
  const needed = samplesNeeded("p99");
  const sample = Math.max(count, needed);
  const limit = formatDuration(limitNs);
  const p99 = `${subject} p99 is ${formatDuration(p99Ns)} (n = ${formatCount(count)})`;
  if (overLimit > sample - rankOf(99, sample)) {
    const slow = `${subject} took ${limit} or more in ${formatCount(overLimit)} of ${formatCount(count)} operations`;
    const summary = p99Ns === null ? `${slow}; etcd allows 1 %` : `${p99}; etcd needs less than ${limit}`;
    return { subject, kind: "threshold", summary };
  }
  if (count >= needed) return { subject, kind: "pass", summary: `${p99}, below etcd's limit of ${limit}` };
  const summary = `${subject}: too few samples for a p99 (${formatCount(count)} of ${formatCount(needed)}); raise --budget`;
  return { subject, kind: "inconclusive", cause: "too-few-samples", summary };
}
