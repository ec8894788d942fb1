/**
 * `snapshot restore`: a backup becomes the data directory of a member of a new cluster, as by etcdutl (its snapshot/v3_snapshot.go). It is
 * made aside, and gets its name when it is whole and durable.
 */
import { existsSync, readdirSync } from "node:fs";
import { rm, rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { LogIndex, Revision, Term } from "../../base/ids.ts";
import type { Disk } from "../../env/disk.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { nodeDisk } from "../../env/node/disk.ts";
import { type Backend, BackendError, type Change } from "../backend/backend.ts";
import { openLmdbBackend } from "../backend/lmdb.ts";
import { BackupError, changesOfEtcd, changesOfStore } from "../backup/contents.ts";
import { type OpenBackup, readBackup } from "../backup/file.ts";
import { SCHEDULED_COMPACTION } from "../backup/schema.ts";
import { EnvironmentError, isNoSpace, isSystemError, messageOf } from "../boot/environment.ts";
import { MEMBER_FOLDER, STORE_FILE, UNFINISHED_FOLDER } from "../boot/folders.ts";
import { foundersIdentity, foundersOf } from "../boot/origin.ts";
import { bootstrapStateOf } from "../cluster/bootstrap.ts";
import { type ClusterConfig, checkInitialCluster, clusterConfig } from "../config/cluster.ts";
import { ConfigError, type GivenFlags, settleFlags } from "../config/flags.ts";
import { Values } from "../config/values.ts";
import { openStorage } from "../member/storage.ts";
import type { LogBase } from "../model.ts";
import { mainOf, revisionKey } from "../mvcc/revision-key.ts";

export interface RestoreOptions {
  /** The server's: who founds the new cluster, and where its data lie. */
  readonly flags: GivenFlags;
  /** Takes a file as it is; otherwise its SHA-256 must be behind it. */
  readonly skipHashCheck: boolean;
  /**
   * So much higher than in the backup the revision becomes, and everything below it counts as compacted: who watched the cluster of before
   * must not take new revisions for old ones. 0: all stays.
   */
  readonly bumpRevision: number;
}

export interface Restored {
  readonly dataDir: string;
  readonly revision: Revision;
}

/** Before the first entry of the new cluster's log. */
const BEFORE_ALL: LogBase = { index: 0 as LogIndex, term: 0 as Term, configuration: { voters: [], learners: [] } };
/** Of one commit: LMDB holds what it writes in memory. */
const COMMIT_BYTES = 8 * 1024 ** 2;
const COMMIT_CHANGES = 10_000;
const SPARE_BYTES = 2 * 1024 ** 2;

/** Leaves nothing when it rejects: with `ConfigError` about a flag, or with `EnvironmentError`. */
export async function restore(path: string, options: RestoreOptions): Promise<Restored> {
  const values = new Values(settleFlags(options.flags, []));
  if (values.text("wal-dir", "") !== "") throw new ConfigError("--wal-dir: the log lies in --data-dir: leave it out");
  const cluster = clusterConfig(values);
  checkInitialCluster(cluster);
  const dataDir = values.text("data-dir", "") || `${cluster.name}.etcd`;
  const isNew = !existsSync(dataDir);
  if (!isNew && readdirSync(dataDir).length > 0)
    throw new EnvironmentError(`${dataDir} is not empty, and is left as it is: choose another --data-dir`);
  const unfinished = join(dataDir, UNFINISHED_FOLDER);
  try {
    const rule = options.skipHashCheck ? "any" : "there";
    const revision = await readBackup(path, rule, (backup) => make(unfinished, cluster, backup, options.bumpRevision));
    const disk = nodeDisk(dataDir);
    await disk.rename(UNFINISHED_FOLDER, MEMBER_FOLDER);
    await disk.syncDirectory(".");
    return { dataDir, revision };
  } catch (error) {
    await rm(unfinished, { recursive: true, force: true });
    if (isNew) await rmdir(dataDir).catch(() => {});
    if (error instanceof NoSpace || isNoSpace(error))
      throw new EnvironmentError(`no space is left on the disk of ${dataDir}: nothing was restored`);
    if (error instanceof BackupError || error instanceof BackendError || isSystemError(error))
      throw new EnvironmentError(messageOf(error));
    throw error;
  }
}

/** The folder of a member that has just founded the cluster, but for what its store holds. Returns the newest revision. */
async function make(
  folder: string,
  cluster: ClusterConfig,
  { isEtcds, contents }: OpenBackup,
  bumpRevision: number,
): Promise<Revision> {
  const disk = nodeDisk(folder);
  await disk.makeDirectory(dirname(STORE_FILE));
  await checkRoom(disk, 0);
  const openBackend = (name: string): Promise<Backend> => openLmdbBackend(join(folder, name));
  const store = await openBackend(STORE_FILE);
  const changes = isEtcds ? changesOfEtcd(contents) : changesOfStore(contents);
  const filling = fill(store, changes, bumpRevision, (bytes) => checkRoom(disk, bytes));
  const revision = await filling.finally(() => store.close());
  const [identity, founding] = [foundersIdentity(cluster), bootstrapStateOf(foundersOf(cluster))];
  const storage = await openStorage({
    disk,
    identity,
    bootstrap: founding,
    clock: nodeClock,
    openBackend,
    failed: () => {},
  });
  await storage.close();
  return revision;
}

/** LMDB ends the process over a disk that is full. Entries may lie in pages that are half free, and the log wants some, too. */
async function checkRoom(disk: Disk, bytes: number): Promise<void> {
  if ((await disk.freeBytes()) < 3 * bytes + SPARE_BYTES) throw new NoSpace();
}

class NoSpace extends Error {
  override readonly name = "NoSpace";
}

async function fill(
  store: Backend,
  changes: AsyncIterable<readonly Change[]>,
  bumpRevision: number,
  checkRoom: (bytes: number) => Promise<void>,
): Promise<Revision> {
  let revision = 1;
  let waiting: Change[] = [];
  let bytes = 0;
  const commit = async (): Promise<void> => {
    await checkRoom(bytes);
    await store.commit(waiting, BEFORE_ALL).visible;
    waiting = [];
    bytes = 0;
  };
  for await (const slice of changes) {
    for (const change of slice) {
      const { bucket, key, value } = change;
      if (bucket === "key") revision = Math.max(revision, mainOf(key));
      if (bucket === "meta") revision = Math.max(revision, mainOf(value as Uint8Array));
      waiting.push(change);
      bytes += key.length + (value?.length ?? 0);
    }
    if (bytes >= COMMIT_BYTES || waiting.length >= COMMIT_CHANGES) await commit();
  }
  if (bumpRevision > 0) {
    revision += bumpRevision;
    const key = Buffer.from(SCHEDULED_COMPACTION);
    waiting.push({ bucket: "meta", key, value: revisionKey(revision, 0, false) });
  }
  await commit();
  return revision as Revision;
}
