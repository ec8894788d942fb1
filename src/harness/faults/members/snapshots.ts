/** Detects snapshot transfers by tailing the members' logs, for faults with `after: snapshot`. */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { allMemberNames, type LaunchedCluster } from "../../cluster/cluster.ts";
import type { RunEvent } from "../../model/events.ts";

/**
 * The logs are polled this often, because a small snapshot is sent within milliseconds and a fault may be waiting to
 * hit that window.
 */
const READ_INTERVAL_MS = 2;
const CHUNK_BYTES = 64 * 1024;
/**
 * Matches the log lines of etcd 3.4, later releases and etcd-ts, but not Go etcd's similar line for a client's backup.
 */
const SENDS = /\b(?:start to send|sending) database snapshot\b(?! to client)/;
/** The receiver's ID in those lines. */
const RECEIVER = /\b(?:to|remote-peer-id)"?[:= ] ?"?([0-9a-f]{1,16})\b/;

interface SnapshotWatchOptions {
  readonly cluster: Pick<LaunchedCluster, "members" | "spares" | "logFile" | "nameOfId">;
  /** Nanoseconds since the run began. */
  readonly nowNs: () => number;
  readonly record: (event: RunEvent) => void;
  /** Stops the polling; `watchSnapshots` resolves shortly afterwards. */
  readonly signal: AbortSignal;
}

/**
 * Reads the members' logs from their start, and records an event whenever a member begins to send a snapshot to a peer.
 */
export async function watchSnapshots({ cluster, nowNs, record, signal }: SnapshotWatchOptions): Promise<void> {
  const logs = allMemberNames(cluster).map((name) => ({ name, log: new LogTail(cluster.logFile(name)) }));
  try {
    while (!signal.aborted) {
      for (const { name, log } of logs)
        for (const line of log.newLines())
          if (SENDS.test(line))
            record({ atNs: nowNs(), kind: "snapshot-sent", member: name, ...receiverIn(line, cluster) });
      await delay(READ_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
    }
  } finally {
    for (const { log } of logs) log.close();
  }
}

function receiverIn(line: string, { nameOfId }: SnapshotWatchOptions["cluster"]): { readonly to?: string } {
  const id = RECEIVER.exec(line)?.[1];
  const to = id === undefined ? undefined : nameOfId?.get(BigInt(`0x${id}`));
  return to === undefined ? {} : { to };
}

class LogTail {
  readonly #file: number;
  readonly #chunk = Buffer.alloc(CHUNK_BYTES);
  #position = 0;
  #partialLine = "";

  constructor(path: string) {
    // "a+" creates the file: a spare has no log before its first start.
    this.#file = openSync(path, "a+");
  }

  /** The lines that were completed since the last call. */
  newLines(): readonly string[] {
    const lines: string[] = [];
    // The log of a long run shrinks when it is trimmed.
    this.#position = Math.min(this.#position, fstatSync(this.#file).size);
    for (let read = CHUNK_BYTES; read === CHUNK_BYTES;) {
      read = readSync(this.#file, this.#chunk, 0, CHUNK_BYTES, this.#position);
      this.#position += read;
      const [first = "", ...others] = this.#chunk.toString("latin1", 0, read).split("\n");
      lines.push(this.#partialLine + first, ...others);
      this.#partialLine = lines.pop() ?? "";
    }
    return lines;
  }

  close(): void {
    closeSync(this.#file);
  }
}
