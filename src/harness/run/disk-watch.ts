/**
 * Tells a store's failures from those that the host's full disk has caused. The members share the disk of the run's
 * folder, and a correct one exits when it fills.
 */

import { rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { classifyError } from "../model/etcd-errors.ts";
import type { RunEvent } from "../model/events.ts";
import { isFullDisk } from "../model/exit.ts";
import { ABOUT_RUN, type Evidence } from "../model/outcome.ts";
import { crashWith } from "../policy/identify.ts";

/** With less than `full`, any write may fail. Go etcd preallocates its WAL, so it needs up to `low`. */
const FREE_BYTES = { full: 256 * 1024, low: 256 * 1024 ** 2 } as const;
const PROBE_BYTES = 64 * 1024;

/**
 * An error like that of a write, if the disk of `folder` is full, and otherwise null. `message` is that of a program
 * which has just failed. It does not suffice alone, because a fault may have filled a member's own file system.
 */
export function fullDiskError(folder: string, message = ""): Error | null {
  const neededBytes = classifyError(message) === "disk-full" ? FREE_BYTES.low : FREE_BYTES.full;
  return freeBytesOf(folder) < neededBytes ? noSpaceError() : probeError(folder);
}

/** The free space does not show a user's disk quota, or that the file system has become read-only. */
function probeError(folder: string): Error | null {
  const path = join(folder, `.space-probe-${process.pid}`);
  try {
    try {
      writeFileSync(path, Buffer.alloc(PROBE_BYTES));
    } finally {
      rmSync(path, { force: true });
    }
    return null;
  } catch (error) {
    return isFullDisk(error) ? (error as Error) : null;
  }
}

/** The error of a write to a full disk, for a write that another program has made. */
export function noSpaceError(): Error {
  return Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC", syscall: "write" });
}

/** Infinite if it is unknown, as on a file system that reports no size. */
function freeBytesOf(folder: string): number {
  try {
    const { blocks, bfree, bavail, bsize } = statfsSync(folder);
    // Root may use the reserved blocks.
    return blocks === 0 ? Infinity : (process.getuid?.() === 0 ? bfree : bavail) * bsize;
  } catch {
    return Infinity;
  }
}

export class DiskWatch {
  readonly #folder: string;
  /** The crashes from before the disk filled, by their summaries. */
  readonly #earlyCrashes = new Map<string, Evidence>();
  #error: Error | null = null;
  #hasCausedCrash = false;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Null unless the disk was full while the members ran. */
  get error(): Error | null {
    return this.#error;
  }

  /** Whether a member has crashed on the full disk. That is no verdict, even if there is room to save it as one. */
  get hasCausedCrash(): boolean {
    return this.#hasCausedCrash;
  }

  /** Call it for each event as it happens. */
  onEvent(event: RunEvent): void {
    if (event.kind !== "member-exited" || !event.crashed) return;
    this.look(event.reason);
    const summary = `${event.member} crashed${event.reason === undefined ? "" : ` (${event.reason})`}`;
    if (this.#error !== null) this.#hasCausedCrash = true;
    else this.#earlyCrashes.set(summary, { ...ABOUT_RUN, kind: "crash", summary, failures: [crashWith(event.reason)] });
  }

  /** Call it when the load has ended, since a store may also hang or reject writes on a full disk. */
  look(message?: string): void {
    this.#error ??= fullDiskError(this.#folder, message);
  }

  /** The failures that a full disk cannot explain: violations, and the crashes that preceded it. */
  unexplained(reasons: readonly Evidence[]): readonly Evidence[] {
    // A verdict merges all crashes into one reason, so the early ones are taken from their events.
    const hasCrashed = reasons.some(({ kind }) => kind === "crash");
    return [...reasons.filter(({ kind }) => kind === "violation"), ...(hasCrashed ? this.#earlyCrashes.values() : [])];
  }
}
