/** Locks and opens a member's data directory, which holds its WAL, store and snapshots. */
import { readdirSync, realpathSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { hex } from "../../base/ids.ts";
import type { Disk, DiskFile } from "../../env/disk.ts";
import { nodeClock } from "../../env/node/clock.ts";
import {
  DirectoryInUse,
  type DirectoryLock,
  lockDirectory,
  lockDirectoryShared,
} from "../../env/node/directory-lock.ts";
import type { Trace } from "../../env/trace.ts";
import { unsyncedDisk } from "../../env/unsynced-disk.ts";
import { BackendError } from "../backend/backend.ts";
import { openLmdbBackend, verifyLmdbFile } from "../backend/lmdb.ts";
import type { Config } from "../config/config.ts";
import { KNOBS } from "../knobs.ts";
import { forceNewCluster } from "../member/force-new-cluster.ts";
import { openStorage, SNAPSHOT_DIRECTORY, type Storage, type StorageOptions } from "../member/storage.ts";
import type { ClusterMember, Identity } from "../model.ts";
import type { MutationHooks } from "../service/mutation-hooks.ts";
import { readIdentity, WalError } from "../wal/segment.ts";
import { isDispensable } from "../wal/snapshot-files.ts";
import { takeStartNumber } from "../wal/start-number.ts";
import { EnvironmentError, isDiskFull, isNoSpace, isSystemError, storageFailure } from "./environment.ts";
import { MEMBER_FOLDER } from "./folders.ts";
import { whyForeignData } from "./foreign-data.ts";
import { readInitialState, recordJoining, resolveInitialState } from "./initial-state.ts";
import { LOG_FOLDER, memberDisk, otherLogDirectory, WAL_PATH, whyLogIsElsewhere } from "./log-directory.ts";
import { configuredOrigins, type Origins } from "./origin.ts";

export interface StorageEvents {
  /** Receives the duration of each WAL sync. */
  synced(seconds: number): void;
  /** Receives the duration of each backend commit. */
  committed(seconds: number): void;
  /** Called when the storage has failed and durability can no longer be guaranteed. */
  failed(error: Error): void;
}

export interface MemberData {
  readonly identity: Identity;
  readonly members: readonly ClusterMember[];
  readonly storage: Storage;
  /** Identifies the store's contents at cluster creation: empty, or a backup (see initial-state.ts). */
  readonly initialState: string;
  readonly startNumber: number;
}

/** Takes exclusive locks on the data and WAL directories. Rejects with `EnvironmentError` if they cannot be used. */
export async function lockDataDirectory(config: Config, trace: Trace): Promise<DirectoryLock> {
  // A directory that is refused must stay unchanged, so it is checked before the lock creates its files.
  await requireUsable(config);
  const locks = [await lockFor("data-dir", config.dataDir)];
  const release = async (): Promise<void> => {
    for (const lock of locks.toReversed()) await lock.release();
  };
  try {
    const other = otherLogDirectory(config);
    if (other !== null) {
      locks.push(await lockFor("wal-dir", other));
      // The WAL of another data directory is guarded by that directory's lock.
      const real = realpathSync(other);
      if (basename(real) === MEMBER_FOLDER && dirname(real) !== realpathSync(config.dataDir))
        locks.push(await lockFor("wal-dir", dirname(real), lockDirectoryShared));
    }
    // A restore may have begun in between. From now on, one that begins finds the lock's files.
    await requireUsable(config);
  } catch (error) {
    await release();
    throw error;
  }
  const whyLocal = locks.find((lock) => lock.whyLocal !== null)?.whyLocal ?? null;
  if (whyLocal !== null)
    trace.warn("the data directory is not locked against servers in other containers or on other hosts", {
      "data-dir": config.dataDir,
      error: whyLocal,
    });
  return { whyLocal, release };
}

async function requireUsable(config: Config): Promise<void> {
  const reason = (await whyForeignData(config)) ?? whyLogIsElsewhere(config);
  if (reason !== null) throw new EnvironmentError(reason);
}

async function lockFor(flag: string, directory: string, lock = lockDirectory): Promise<DirectoryLock> {
  try {
    return await lock(directory).catch((error: unknown) => {
      // Taking the lock creates a file, so on a full disk the temporary copies of the store must be deleted first.
      if (!isNoSpace(error) || !clearCopies(directory)) throw error;
      return lock(directory);
    });
  } catch (error) {
    if (error instanceof DirectoryInUse)
      throw new EnvironmentError(`${error.message}: stop it, or choose another --${flag}`);
    throw new EnvironmentError(storageFailure([directory], `--${flag} ${directory} cannot be used`, error));
  }
}

/**
 * Synchronously deletes dispensable copies of the store to free disk space, without taking the lock. Returns false if
 * there were none or deleting failed.
 */
export function clearCopies(dataDir: string): boolean {
  const folder = join(dataDir, MEMBER_FOLDER, SNAPSHOT_DIRECTORY);
  try {
    const copies = readdirSync(folder).filter(isDispensable);
    for (const name of copies) rmSync(join(folder, name), { force: true });
    return copies.length > 0;
  } catch {
    return false;
  }
}

/** Determines this member's identity, then opens or creates its storage. Rejects with `EnvironmentError`. */
export async function openData(
  config: Config,
  events: StorageEvents,
  trace: Trace,
  hooks: MutationHooks = {},
  origins: Origins = configuredOrigins(config),
): Promise<MemberData> {
  const folder = join(config.dataDir, MEMBER_FOLDER);
  const { device = (disk) => disk, disk: wrap = (disk) => disk } = hooks;
  const { backend, openStore = (open) => open(), knobs = KNOBS } = hooks;
  // A sync that is skipped is not counted, as in Go etcd: operators and `compare` take the count as evidence.
  const files = wrap(timedDisk(device(await memberDisk(config)), (seconds) => events.synced(seconds)));
  const disk = config.skipsSync ? unsyncedDisk(files) : files;
  try {
    const log = await readIdentity(disk, LOG_FOLDER);
    const { identity, members, bootstrap, joins } = await origins.originOf(log);
    if (joins !== undefined) await recordJoining(disk, joins);
    const isJoining = log !== null && (await readInitialState(disk)).isJoining;
    const options: StorageOptions = {
      disk,
      identity,
      bootstrap: isJoining ? null : bootstrap,
      clock: nodeClock,
      openBackend: async (name, visitKeys) => {
        // LMDB memory-maps the file it creates, and on a full disk that kills the process with SIGBUS.
        if (isDiskFull(folder)) throw new BackendError(`cannot open ${name}: the disk is full`);
        return openStore(() =>
          openLmdbBackend(join(folder, name), {
            knobs,
            mutationPoints: backend,
            skipsSync: config.skipsSync,
            visitKeys,
            damaged: (error) => events.failed(error),
            migrated: () => trace.info("added checksums to a store written by an earlier release", { file: name }),
            pageSizeChanged: (bytes) =>
              trace.info("rewrote a store with 4 KiB pages", { file: name, "was-bytes": bytes }),
          }),
        );
      },
      verifySnapshot: (name) => verifyLmdbFile(join(folder, name)),
      failed: (error) => events.failed(error),
      committed: (seconds) => events.committed(seconds),
      commitMs: config.backendCommitMs,
      maxOperations: config.backendOperationsMax,
      maxBytes: knobs.bufferBytes,
      segmentMaxBytes: knobs.walSegmentBytes,
    };
    let storage = await openStorage(options);
    if (config.forceNewCluster && storage.existed) storage = await applyForceNewCluster(storage, options, trace);
    if (storage.repaired !== null) trace.warn("repaired the torn end of the log", { ...storage.repaired });
    if (storage.existed)
      trace.info("restarting local member", {
        "commit-index": storage.hardState.commit,
        term: storage.hardState.term,
        entries: storage.entries.length,
      });
    await origins.opened?.();
    const lacksMembership = storage.base === null && members.length === 0;
    return {
      identity,
      members: lacksMembership ? await origins.fetchMembers(identity) : members,
      storage,
      initialState: await resolveInitialState(disk, storage.buffer),
      startNumber: await takeStartNumber(disk, nodeClock.wallMs()),
    };
  } catch (error) {
    if (error instanceof WalError || error instanceof BackendError || isSystemError(error))
      throw new EnvironmentError(
        storageFailure(disksOf(config), `the data in ${config.dataDir} cannot be used`, error),
      );
    throw error;
  }
}

/** Returns the data directory and, if it is separate, the WAL directory. */
export function disksOf(config: Config): readonly string[] {
  const other = otherLogDirectory(config);
  return other === null ? [config.dataDir] : [config.dataDir, other];
}

/** Applies --force-new-cluster: removes all other members, then reopens the storage. */
async function applyForceNewCluster(storage: Storage, options: StorageOptions, trace: Trace): Promise<Storage> {
  const { member } = options.identity;
  const others = await forceNewCluster(storage, member);
  if (others === null)
    throw new EnvironmentError(`--force-new-cluster: member ${hex(member)} is not in the stored membership`);
  if (others.length === 0) return storage;
  trace.warn("forced a new cluster; never restart the removed members", { removed: others.map(hex) });
  await storage.close();
  return openStorage(options);
}

/** Reports the duration of each sync of a WAL file. */
function timedDisk(disk: Disk, observe: (seconds: number) => void): Disk {
  const time = async (work: Promise<void>): Promise<void> => {
    const startedMs = nodeClock.monotonicMs();
    await work;
    observe((nodeClock.monotonicMs() - startedMs) / 1000);
  };
  const timed = (file: DiskFile, synced: boolean): DiskFile => ({
    size: () => file.size(),
    read: (offset, length) => file.read(offset, length),
    write: (bytes, offset) => (synced ? time(file.write(bytes, offset)) : file.write(bytes, offset)),
    sync: () => time(file.sync()),
    truncate: (size) => file.truncate(size),
    close: () => file.close(),
  });
  return {
    ...disk,
    async open(name, options) {
      const file = await disk.open(name, options);
      return WAL_PATH.test(name) ? timed(file, options.synced === true) : file;
    },
  };
}
