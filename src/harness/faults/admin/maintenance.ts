/** The maintenance requests that faults share. Each gets its verdict from `AdminSender`, and rejects if it fails. */

import { createHash } from "node:crypto";
import type { EtcdClient } from "../../../client/client.ts";
import type { CallOptions } from "../../../client/retry.ts";
import { isCompacted } from "../../model/etcd-errors.ts";
import type { RevisionOptions } from "../../model/hashes.ts";
import { declares } from "../../model/store-traits.ts";
import type { FaultContext } from "../fault.ts";
import { UnverifiedError } from "../fault.ts";
import { BRIEFLY, type Operator, TaskError, UNUSED_KEY } from "../members/operator.ts";
import { AdminSender } from "./sender.ts";

const CALL_TIMEOUT_MS = 5000;
const DEFRAGMENT_TIMEOUT_MS = 60_000;
const SNAPSHOT_TIMEOUT_MS = 120_000;
const SUM_BYTES = 32;

/** Gets each chunk of a backup. The offset is 0 again if the request is repeated. */
type BackupSink = (bytes: Uint8Array, offset: number) => void;

export class Maintenance {
  readonly #context: FaultContext;
  readonly #operator: Operator;
  readonly #sender: AdminSender;
  #hasCorruptBackup = false;
  #hasRefusedHistory = false;

  constructor(context: FaultContext, operator: Operator) {
    this.#context = context;
    this.#operator = operator;
    this.#sender = new AdminSender(context, operator);
  }

  /**
   * Resolves with the compacted revision. The response to a `physical` compaction follows the deletion of the old
   * revisions. A failed attempt may have taken effect, and the store would then just refuse the same revision, so each
   * further attempt asks for the next one if that exists.
   */
  compact(member: string, first: number, { physical = true }: { readonly physical?: boolean } = {}): Promise<number> {
    let attempts = 0;
    let revision = first;
    const call = async ({ kv }: EtcdClient, options: CallOptions): Promise<number> => {
      attempts++;
      if (attempts > 1 && revision < (await this.newestRevision())) revision++;
      await kv.compact({ revision, physical }, options);
      return revision;
    };
    const mayBeSlow = this.#context.storeSettings?.mayCompactSlowly === true;
    return this.#sender.send(member, "Compact", call, { timeoutMs: CALL_TIMEOUT_MS, mayBeSlow });
  }

  /**
   * Rejects if `member` still serves the history before `revision`, although it has acknowledged that compaction. Once
   * a member has refused such a read, no more are sent.
   */
  async requireCompacted(member: string, revision: number): Promise<void> {
    const { cluster } = this.#context;
    // A read takes revision 0 for the newest.
    if (this.#hasRefusedHistory || revision <= 1 || declares(cluster.builds.initial, "own-compaction")) return;
    const request = { key: (cluster.keyPrefix ?? "") + UNUSED_KEY, revision: revision - 1 };
    try {
      await this.#operator.at(member).kv.range(request, BRIEFLY);
    } catch (error) {
      // Another fault may have kept the member from responding, which leaves its acknowledgement standing.
      this.#hasRefusedHistory = isCompacted((error as Error).message);
      return;
    }
    // No other compaction makes up for this, since one at revision 1 succeeds without discarding anything.
    throw new UnverifiedError(
      "no-effect",
      `${member} acknowledged the compaction at revision ${revision}, but still serves the revision before it`,
    );
  }

  /** The highest revision that a member reports; 0 if none responds. */
  async newestRevision(options?: RevisionOptions): Promise<number> {
    const revisions = Object.values(await this.#context.cluster.revisions(options));
    return Math.max(0, ...revisions.map((revision) => revision ?? 0));
  }

  /** Sends `concurrency` requests at once, which queue in the member. Resolves with the bytes that they freed. */
  async defragment(member: string, concurrency = 1): Promise<number> {
    const call = ({ maintenance }: EtcdClient, options: CallOptions): Promise<void> =>
      allOf(Array.from({ length: concurrency }, () => maintenance.defragment(options)));
    const before = await this.#operator.at(member).maintenance.status();
    await this.#sender.send(member, "Defragment", call, {
      timeoutMs: DEFRAGMENT_TIMEOUT_MS,
      // The time limit is for one defragmentation, and a request may have to wait for all the others.
      mayBeSlow: concurrency > 1,
    });
    const after = await this.#operator.at(member).maintenance.status();
    return Number(before.dbSize) - Number(after.dbSize);
  }

  async moveLeader(leader: string, successor: string): Promise<void> {
    const { header } = await this.#operator.at(successor).maintenance.status();
    const call = ({ maintenance }: EtcdClient, options: CallOptions): Promise<unknown> =>
      maintenance.moveLeader(header?.memberId ?? 0n, options);
    await this.#sender.send(leader, "MoveLeader", call, { timeoutMs: CALL_TIMEOUT_MS, successor });
  }

  /** Streams a backup, and resolves with its size. No fault can explain a wrong checksum, so one fails the run. */
  async backUp(member: string, sink?: BackupSink, timeoutMs: number = SNAPSHOT_TIMEOUT_MS): Promise<number> {
    const call = (client: EtcdClient): Promise<Backup> => readBackup(client, timeoutMs, sink);
    const { bytes, isIntact } = await this.#sender.send(member, "Snapshot", call, { timeoutMs });
    if (isIntact) return bytes;
    if (!this.#hasCorruptBackup) this.#context.recordAdminFailure({ kind: "backup-corrupt", member, bytes });
    this.#hasCorruptBackup = true;
    throw new TaskError(`the snapshot of ${member} does not match its SHA-256`);
  }
}

interface Backup {
  readonly bytes: number;
  /** Whether it ends with the SHA-256 of the rest. */
  readonly isIntact: boolean;
}

async function readBackup({ maintenance }: EtcdClient, timeoutMs: number, sink?: BackupSink): Promise<Backup> {
  const hash = createHash("sha256");
  let tail: Uint8Array = new Uint8Array();
  let bytes = 0;
  const take = async (chunk: Uint8Array): Promise<void> => {
    sink?.(chunk, bytes);
    bytes += chunk.length;
    const unhashed = Buffer.concat([tail, chunk]);
    const end = Math.max(0, unhashed.length - SUM_BYTES);
    hash.update(unhashed.subarray(0, end));
    tail = unhashed.subarray(end);
  };
  await maintenance.snapshot(take, { timeoutMs });
  return { bytes, isIntact: hash.digest().equals(tail) };
}

/** Like `Promise.all`, but rejects only after all have settled, so that requests do not pile up behind a failed one. */
export async function allOf(requests: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(requests);
  await Promise.all(requests);
}
