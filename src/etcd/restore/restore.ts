/**
 * `snapshot restore`: turns a backup into the data directory of a member of a new cluster, like etcdutl
 * (snapshot/v3_snapshot.go). The directory is built under a temporary name and renamed once it is complete and durable.
 */

import { type Dirent, existsSync, readdirSync } from "node:fs";
import { mkdir, rm, rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { messageOf } from "../../base/error-message.ts";
import type { LogIndex, Revision, Term } from "../../base/ids.ts";
import type { Disk } from "../../env/disk.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { DirectoryInUse, type DirectoryLock, lockDirectoryShared } from "../../env/node/directory-lock.ts";
import { nodeDisk } from "../../env/node/disk.ts";
import { type Backend, BackendError, type Change } from "../backend/backend.ts";
import { openLmdbBackend } from "../backend/lmdb.ts";
import { BackupError, changesOfEtcd, changesOfStore } from "../backup/contents.ts";
import { type OpenBackup, readBackup } from "../backup/file.ts";
import { SCHEDULED_COMPACTION } from "../backup/schema.ts";
import { EnvironmentError, isNoSpace, isSystemError } from "../boot/environment.ts";
import { MEMBER_FOLDER, STORE_FILE, UNFINISHED_FOLDER } from "../boot/folders.ts";
import { initialIdentity, initialMembersOf } from "../boot/origin.ts";
import { bootstrapStateOf } from "../cluster/bootstrap.ts";
import { type ClusterConfig, checkInitialCluster, clusterConfig } from "../config/cluster.ts";
import { ConfigError, type GivenFlags, resolveFlags } from "../config/flags.ts";
import { Values } from "../config/values.ts";
import { openStorage } from "../member/storage.ts";
import type { LogBase } from "../model.ts";
import { mainOf, revisionKey } from "../mvcc/revision-key.ts";

export interface RestoreOptions {
  /** Server flags that give the new cluster's initial members and the data directory. */
  readonly flags: GivenFlags;
  /** Skips the check of the trailing SHA-256, which is otherwise required. */
  readonly skipHashCheck: boolean;
  /**
   * Adds this amount to the revision and marks all older revisions as compacted, so that watchers of the old cluster
   * cannot confuse new revisions with old ones. 0 keeps the revision.
   */
  readonly bumpRevision: number;
}

export interface Restored {
  readonly dataDir: string;
  readonly revision: Revision;
}

/** The log position before the new cluster's first entry. */
const EMPTY_LOG_BASE: LogBase = { index: 0 as LogIndex, term: 0 as Term, configuration: { voters: [], learners: [] } };
/** Limits for one commit, because LMDB keeps a transaction's writes in memory. */
const COMMIT_BYTES = 8 * 1024 ** 2;
const COMMIT_CHANGES = 10_000;
const SPARE_BYTES = 2 * 1024 ** 2;

/** Rejects with `ConfigError` for a bad flag, or with `EnvironmentError`. A failed restore leaves no files behind. */
export async function restore(path: string, options: RestoreOptions): Promise<Restored> {
  const values = new Values(resolveFlags(options.flags, []));
  if (values.text("wal-dir", "") !== "")
    throw new ConfigError("--wal-dir: not supported; the WAL is always in --data-dir");
  const cluster = clusterConfig(values);
  checkInitialCluster(cluster);
  const dataDir = values.text("data-dir", "") || `${cluster.name}.etcd`;
  const isNew = !existsSync(dataDir);
  const notEmpty = (): Error => new EnvironmentError(`${dataDir} is not empty: choose another --data-dir`);
  const contents = (): Dirent[] => readdirSync(dataDir, { withFileTypes: true }).filter((each) => !isOfNewVolume(each));
  if (!isNew && contents().length > 0) throw notEmpty();
  const disk = nodeDisk(dataDir);
  const unfinished = join(dataDir, UNFINISHED_FOLDER);
  let ownsUnfinished = false;
  let lock = null as DirectoryLock | null;
  try {
    const rule = options.skipHashCheck ? "ignored" : "required";
    const revision = await readBackup(path, rule, async (backup) => {
      await disk.makeDirectory(".");
      // Two restores may both have found the directory empty, but only one can create the folder.
      await mkdir(unfinished, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
        throw error.code === "EEXIST" ? notEmpty() : error;
      });
      ownsUnfinished = true;
      // A server may have started while the backup was verified, or still run although its files were deleted. One
      // that starts from now on finds the folder.
      lock = await lockDirectoryShared(dataDir);
      if (contents().length > 1) throw notEmpty();
      return createMemberFolder(unfinished, cluster, backup, options.bumpRevision);
    });
    await disk.rename(UNFINISHED_FOLDER, MEMBER_FOLDER);
    await disk.syncDirectory(".");
    return { dataDir, revision };
  } catch (error) {
    if (ownsUnfinished) await rm(unfinished, { recursive: true, force: true });
    if (isNew) await rmdir(dataDir).catch(() => {});
    if (error instanceof NoSpace || isNoSpace(error))
      throw new EnvironmentError(`no space is left on the disk of ${dataDir}: nothing was restored`);
    if (error instanceof DirectoryInUse) throw new EnvironmentError(`${error.message}: stop it first`);
    if (error instanceof BackupError || error instanceof BackendError || isSystemError(error))
      throw new EnvironmentError(messageOf(error));
    throw error;
  } finally {
    await lock?.release();
  }
}

/** The root of a new ext4 volume has this folder. It belongs to fsck and to root, so nothing here looks into it. */
function isOfNewVolume(entry: Dirent): boolean {
  return entry.name === "lost+found" && entry.isDirectory();
}

/**
 * Creates the directory of a freshly bootstrapped member, with the backup's data in its store. Returns the newest
 * revision.
 */
async function createMemberFolder(
  folder: string,
  cluster: ClusterConfig,
  { isBolt, contents }: OpenBackup,
  bumpRevision: number,
): Promise<Revision> {
  const disk = nodeDisk(folder);
  await disk.makeDirectory(dirname(STORE_FILE));
  await checkFreeSpace(disk, 0);
  const openBackend = (name: string): Promise<Backend> => openLmdbBackend(join(folder, name));
  const store = await openBackend(STORE_FILE);
  const changes = isBolt ? changesOfEtcd(contents) : changesOfStore(contents);
  const filling = fill(store, changes, bumpRevision, (bytes) => checkFreeSpace(disk, bytes));
  const revision = await filling.finally(() => store.close());
  const [identity, bootstrap] = [initialIdentity(cluster), bootstrapStateOf(initialMembersOf(cluster))];
  const storage = await openStorage({
    disk,
    identity,
    bootstrap,
    clock: nodeClock,
    openBackend,
    failed: () => {},
  });
  await storage.close();
  return revision;
}

/**
 * LMDB crashes on a full disk, so check first. The factor allows for half-empty pages, and the spare bytes for the WAL.
 */
async function checkFreeSpace(disk: Disk, bytes: number): Promise<void> {
  if ((await disk.freeBytes()) < 3 * bytes + SPARE_BYTES) throw new NoSpace();
}

class NoSpace extends Error {
  override readonly name = "NoSpace";
}

async function fill(
  store: Backend,
  changes: AsyncIterable<readonly Change[]>,
  bumpRevision: number,
  checkFreeSpace: (bytes: number) => Promise<void>,
): Promise<Revision> {
  let revision = 1;
  let batch: Change[] = [];
  let bytes = 0;
  const commit = async (): Promise<void> => {
    await checkFreeSpace(bytes);
    await store.commit(batch, EMPTY_LOG_BASE).visible;
    batch = [];
    bytes = 0;
  };
  for await (const slice of changes) {
    for (const change of slice) {
      const { bucket, key, value } = change;
      if (bucket === "key") revision = Math.max(revision, mainOf(key));
      if (bucket === "meta") revision = Math.max(revision, mainOf(value as Uint8Array));
      batch.push(change);
      bytes += key.length + (value?.length ?? 0);
    }
    if (bytes >= COMMIT_BYTES || batch.length >= COMMIT_CHANGES) await commit();
  }
  if (bumpRevision > 0) {
    revision += bumpRevision;
    const key = Buffer.from(SCHEDULED_COMPACTION);
    batch.push({ bucket: "meta", key, value: revisionKey(revision, 0, false) });
  }
  await commit();
  return revision as Revision;
}
