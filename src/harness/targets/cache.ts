/**
 * The bounded parts of faultline's cache, which many processes use at once without a lock. An entry appears by a
 * rename, so it is always complete. A process claims an entry with a file in its folder of claims, and an eviction
 * starts by removing that folder. The file system lets only one of the two succeed. A process that may not
 * write to a public entry, as in an image, uses it without a claim.
 */
import { createHash, randomUUID } from "node:crypto";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { type OwnerState, stateOf, thisProcess } from "../host/owner.ts";
import { hasCode, succeeds } from "../model/exit.ts";
import { TargetError } from "./target.ts";

/** A folder of the cache. Beyond `entriesMax`, the least recently used entries that no process claims are evicted. */
export interface CacheSection {
  readonly name: string;
  readonly entriesMax: number;
  /** Other users may read its entries if the umask allows. Default: false, since a build may hold private source. */
  readonly isPublic?: boolean;
}

export const SOURCE_BUILDS: CacheSection = { name: "source-builds", entriesMax: 32 };

const CLAIMS = ".claims";
/** The errors of a write to another user's folder, or to a read-only or full file system. */
const UNWRITABLE = ["EACCES", "EPERM", "EROFS", "ENOSPC", "EDQUOT"];
const WORK_PREFIX = ".work-";
/** A younger work folder may be about to be claimed. */
const WORK_GRACE_MS = 60_000;
/** How long a claim holds if its process cannot be seen from here: as long as the largest `--budget`. */
const FOREIGN_CLAIM_MS = 7 * 24 * 3_600_000;

/** faultline's folder in the user's cache. As the XDG specification says, a relative XDG_CACHE_HOME is ignored. */
export function cacheRoot(environment: NodeJS.ProcessEnv): string {
  const configured = environment["XDG_CACHE_HOME"] ?? "";
  return join(isAbsolute(configured) ? configured : join(environment["HOME"] ?? homedir(), ".cache"), "faultline");
}

/**
 * Resolves with the folder of the entry for `inputs`, which stays until this process ends. If there is none, `fill`
 * writes it into a work folder beside it. Rejects as `fill` does, with a system error, or with `TargetError` if another
 * user keeps the entry private.
 */
export async function cached(
  section: CacheSection,
  inputs: readonly string[],
  environment: NodeJS.ProcessEnv,
  fill: (folder: string) => Promise<void>,
): Promise<string> {
  const entry = entryOf(section, inputs, environment);
  if (take(section, entry)) return entry;
  const work = makeWorkFolder(section, environment);
  try {
    await fill(work);
    publish(section, work, entry);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
  trim(dirname(entry), section.entriesMax);
  return entry;
}

/** Whether `cached` would find the entry now. It claims nothing. */
export function isCached(section: CacheSection, inputs: readonly string[], environment: NodeJS.ProcessEnv): boolean {
  return existsSync(join(entryOf(section, inputs, environment), CLAIMS));
}

function entryOf({ name }: CacheSection, inputs: readonly string[], environment: NodeJS.ProcessEnv): string {
  const key = createHash("sha256").update(JSON.stringify(inputs)).digest("hex").slice(0, 24);
  return join(cacheRoot(environment), name, key);
}

/** Creates a folder for the caller to remove. If this process is killed first, a later build removes it. */
export function makeWorkFolder({ name }: CacheSection, environment: NodeJS.ProcessEnv): string {
  const parent = join(cacheRoot(environment), name);
  mkdirSync(parent, { recursive: true });
  const work = mkdtempSync(join(parent, WORK_PREFIX));
  mkdirSync(join(work, CLAIMS), { mode: 0o755 });
  claim(work);
  return work;
}

/** Like `claim`, but a public entry also serves a process that cannot claim it. */
function take({ isPublic = false }: CacheSection, entry: string): boolean {
  try {
    return claim(entry);
  } catch (error) {
    if (!isPublic || !hasCode(error, UNWRITABLE) || !existsSync(entry)) throw error;
  }
  if (succeeds(["EACCES"], () => readdirSync(entry))) return existsSync(join(entry, CLAIMS));
  throw new TargetError(
    `only its owner may read ${entry}: run chmod go+rx on it as that user, or set XDG_CACHE_HOME to a folder of your own`,
  );
}

/** Returns false if the entry does not exist, or is being evicted. */
function claim(entry: string): boolean {
  const owner = thisProcess();
  return succeeds(["ENOENT"], () => {
    writeFileSync(join(entry, CLAIMS, `${owner.scope}-${owner.pid}`), JSON.stringify(owner), { mode: 0o644 });
    utimesSync(entry, new Date(), new Date());
    dropStaleClaims(entry);
  });
}

function publish(section: CacheSection, work: string, entry: string): void {
  // The mode of the claims' folder shows what the umask allows, which Node cannot read without changing it.
  if (section.isPublic === true) chmodSync(work, statSync(join(work, CLAIMS)).mode);
  // If a concurrent build finished first, its result will do. One that cannot be claimed is half evicted.
  while (!succeeds(["ENOTEMPTY", "EEXIST"], () => renameSync(work, entry)) && !take(section, entry)) evict(entry);
}

function trim(parent: string, entriesMax: number): void {
  const folders = readdirSync(parent, { withFileTypes: true })
    .filter((child) => child.isDirectory())
    .map(({ name }) => ({ name, ageMs: ageMsOf(join(parent, name)) }))
    .sort((a, b) => a.ageMs - b.ageMs);
  const surplus = folders.filter(({ name }) => !name.startsWith(WORK_PREFIX)).slice(entriesMax);
  const abandoned = folders.filter(({ name, ageMs }) => name.startsWith(WORK_PREFIX) && ageMs > WORK_GRACE_MS);
  // The folders of other users are theirs to evict.
  for (const { name } of [...surplus, ...abandoned]) succeeds(UNWRITABLE, () => evict(join(parent, name)));
}

/** Removes the entry unless it is claimed. */
function evict(entry: string): void {
  const removeClaims = (): void => {
    dropStaleClaims(entry);
    rmdirSync(join(entry, CLAIMS));
  };
  if (!succeeds(["ENOTEMPTY", "EEXIST"], () => succeeds(["ENOENT"], removeClaims))) return;
  const doomed = join(dirname(entry), `${WORK_PREFIX}${randomUUID()}`);
  if (succeeds(["ENOENT"], () => renameSync(entry, doomed))) rmSync(doomed, { recursive: true, force: true });
}

function dropStaleClaims(entry: string): void {
  for (const name of readdirSync(join(entry, CLAIMS))) {
    const file = join(entry, CLAIMS, name);
    const state = claimantState(file);
    if (state === "gone" || (state === "unknown" && ageMsOf(file) > FOREIGN_CLAIM_MS)) rmSync(file, { force: true });
  }
}

function claimantState(file: string): OwnerState {
  try {
    return stateOf(JSON.parse(readFileSync(file, "utf8")));
  } catch {
    // Its process may be writing it right now.
    return "unknown";
  }
}

/** The time since the last change, or 0 if another process has just removed the file. */
function ageMsOf(path: string): number {
  return Date.now() - (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Date.now());
}
