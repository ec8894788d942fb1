/** The data directory: nobody else's while this process runs, with the log, the store and the snapshots of one member. */
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { hex } from "../../base/ids.ts";
import type { Disk, DiskFile } from "../../env/disk.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { DirectoryInUse, type DirectoryLock, lockDirectory } from "../../env/node/disk.ts";
import type { Trace } from "../../env/trace.ts";
import { BackendError } from "../backend/backend.ts";
import { openLmdbBackend, verifyLmdbFile } from "../backend/lmdb.ts";
import type { Config } from "../config/config.ts";
import { forceNewCluster } from "../member/force-new-cluster.ts";
import { openStorage, SNAPSHOT_DIRECTORY, type Storage, type StorageOptions } from "../member/storage.ts";
import type { ClusterMember, Identity } from "../model.ts";
import type { MutationHooks } from "../service/mutation-hooks.ts";
import { readIdentity, WalError } from "../wal/segment.ts";
import { isDispensable } from "../wal/snapshot-files.ts";
import { takeStartNumber } from "../wal/start-number.ts";
import { EnvironmentError, isDiskFull, isNoSpace, isSystemError, storageFailure } from "./environment.ts";
import { MEMBER_FOLDER } from "./folders.ts";
import { whyLeftAlone } from "./foreign-data.ts";
import { readInitialState, recordJoining, settleInitialState } from "./initial-state.ts";
import { LOG_FOLDER, memberDisk, otherLogDirectory, whyLogIsElsewhere } from "./log-directory.ts";
import { membersOf, originOf } from "./origin.ts";

export interface DataEvents {
  /** How long each sync of the log took. */
  synced(seconds: number): void;
  /** How long each commit of the store took. */
  committed(seconds: number): void;
  /** The storage failed: no promise can be kept any more. */
  failed(error: Error): void;
}

export interface Data {
  readonly identity: Identity;
  readonly members: readonly ClusterMember[];
  readonly storage: Storage;
  /** What the store held when the cluster was created. */
  readonly initialState: string;
  readonly startNumber: number;
}

/** Rejects with `EnvironmentError` when it cannot be used. */
export async function lockDataDirectory(config: Config): Promise<DirectoryLock> {
  const why = (await whyLeftAlone(config)) ?? whyLogIsElsewhere(config);
  if (why !== null) throw new EnvironmentError(why);
  const lock = await lockFor("data-dir", config.dataDir);
  const other = otherLogDirectory(config);
  if (other === null) return lock;
  const logLock = await lockFor("wal-dir", other);
  return {
    async release() {
      await logLock.release();
      await lock.release();
    },
  };
}

async function lockFor(flag: string, directory: string): Promise<DirectoryLock> {
  try {
    return await lockDirectory(directory).catch((error: unknown) => {
      // Copies that fill the disk would keep out whoever removes them: the lock is a file, too.
      if (!isNoSpace(error) || !clearCopies(directory)) throw error;
      return lockDirectory(directory);
    });
  } catch (error) {
    if (error instanceof DirectoryInUse)
      throw new EnvironmentError(`${error.message}: stop it, or choose another --${flag}`);
    throw new EnvironmentError(storageFailure([directory], `--${flag} ${directory} cannot be used`, error));
  }
}

/** Gives back to the disk, at once and whoever works here, what nobody will miss. False: there was nothing, or it cannot be removed. */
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

/** Finds out who this member is, and opens or begins its data. Rejects with `EnvironmentError` when that cannot be. */
export async function openData(
  config: Config,
  events: DataEvents,
  trace: Trace,
  { disk: wrap = (disk) => disk, backend }: Pick<MutationHooks, "disk" | "backend"> = {},
): Promise<Data> {
  const folder = join(config.dataDir, MEMBER_FOLDER);
  const disk = timedDisk(wrap(await memberDisk(config)), (seconds) => events.synced(seconds));
  try {
    const log = await readIdentity(disk, LOG_FOLDER);
    const { identity, members, founding, joins } = await originOf(config, log);
    if (joins !== undefined) await recordJoining(disk, joins);
    const isJoining = log !== null && (await readInitialState(disk)).isJoining;
    const options: StorageOptions = {
      disk,
      identity,
      bootstrap: isJoining ? null : founding,
      clock: nodeClock,
      openBackend: async (name) => {
        // LMDB maps a file that it has just made: without room for that the system ends the process.
        if (isDiskFull(folder)) throw new BackendError(`${name} is not opened on a full disk`);
        return openLmdbBackend(join(folder, name), {
          mutationPoints: backend,
          damaged: (error) => events.failed(error),
          migrated: () => trace.info("added checksums to a store that an earlier release wrote", { file: name }),
        });
      },
      verifySnapshot: (name) => verifyLmdbFile(join(folder, name)),
      failed: (error) => events.failed(error),
      committed: (seconds) => events.committed(seconds),
      commitMs: config.backendCommitMs,
      maxOperations: config.backendOperationsMax,
    };
    let storage = await openStorage(options);
    if (config.forceNewCluster && storage.existed) storage = await leaveOthers(storage, options, trace);
    if (storage.repaired !== null) trace.warn("repaired the torn end of the log", { ...storage.repaired });
    if (storage.existed)
      trace.info("restarting local member", {
        "commit-index": storage.hardState.commit,
        term: storage.hardState.term,
        entries: storage.entries.length,
      });
    const isLeftAlone = storage.base === null && members.length === 0;
    return {
      identity,
      members: isLeftAlone ? await membersOf(config, identity) : members,
      storage,
      initialState: await settleInitialState(disk, storage.buffer),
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

/** A directory on each disk that this member's data may fill. */
export function disksOf(config: Config): readonly string[] {
  const other = otherLogDirectory(config);
  return other === null ? [config.dataDir] : [config.dataDir, other];
}

/** The same storage, of a member that is alone from now on. */
async function leaveOthers(storage: Storage, options: StorageOptions, trace: Trace): Promise<Storage> {
  const { member } = options.identity;
  const others = await forceNewCluster(storage, member);
  if (others === null)
    throw new EnvironmentError(`--force-new-cluster: member ${hex(member)} does not belong to the cluster of its data`);
  if (others.length === 0) return storage;
  trace.warn("goes on alone: the other members are removed, and must never run again", { removed: others.map(hex) });
  await storage.close();
  return openStorage(options);
}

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
  return { ...disk, open: async (name, options) => timed(await disk.open(name, options), options.synced === true) };
}
