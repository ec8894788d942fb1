import { closeSync, openSync, readSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { allMemberNames, type LaunchedCluster } from "../../cluster/cluster.ts";
import type { RunEvent } from "../../model/events.ts";

/** Sending a small store takes some milliseconds, and somebody waits for the first of them. */
const READ_INTERVAL_MS = 2;
const PIECE_BYTES = 64 * 1024;
/** As etcd 3.4 has it, later releases, and etcd-ts. Go etcd tells of a client's backup in nearly the same words. */
const SENDS = /\b(?:start to send|sending) database snapshot\b(?! to client)/;

export interface SnapshotWatchOptions {
  readonly cluster: Pick<LaunchedCluster, "members" | "spares" | "logFile">;
  /** Nanoseconds since the run began. */
  readonly nowNs: () => number;
  readonly record: (event: RunEvent) => void;
  /** Ends the watch; it resolves soon afterwards. */
  readonly signal: AbortSignal;
}

/** Reads in the members' logs, from their beginning on, when one begins to send a snapshot to another, and records it. */
export async function watchSnapshots({ cluster, nowNs, record, signal }: SnapshotWatchOptions): Promise<void> {
  const logs = allMemberNames(cluster).map((name) => ({ name, log: new GrowingFile(cluster.logFile(name)) }));
  try {
    while (!signal.aborted) {
      for (const { name, log } of logs)
        for (const line of log.newLines())
          if (SENDS.test(line)) record({ atNs: nowNs(), kind: "snapshot-sent", member: name });
      await delay(READ_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
    }
  } finally {
    for (const { log } of logs) log.close();
  }
}

class GrowingFile {
  readonly #file: number;
  readonly #piece = Buffer.alloc(PIECE_BYTES);
  #begun = "";

  constructor(path: string) {
    // A spare has no log before its first start.
    this.#file = openSync(path, "a+");
  }

  /** Those that have ended since the last look. */
  newLines(): readonly string[] {
    const lines: string[] = [];
    for (let read = PIECE_BYTES; read === PIECE_BYTES; ) {
      read = readSync(this.#file, this.#piece);
      const [first = "", ...others] = this.#piece.toString("latin1", 0, read).split("\n");
      lines.push(this.#begun + first, ...others);
      this.#begun = lines.pop() ?? "";
    }
    return lines;
  }

  close(): void {
    closeSync(this.#file);
  }
}
