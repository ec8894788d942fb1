/**
 * The bounded parts of faultline's cache, which many processes use at once without a lock. An entry appears by a
 * rename, so it is always complete. A process claims an entry with a file in its folder of claims, and an eviction
 * starts by removing that folder. The file system lets only one of the two succeed.
 */
import { createHash, randomUUID } from "node:crypto";
import {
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
import { makeDirectories } from "../../env/node/directories.ts";
import { type OwnerState, stateOf, thisProcess } from "../host/owner.ts";
import { isSystemError } from "../model/exit.ts";

/** A folder of the cache. Beyond `entriesMax`, the least recently used entries that no process claims are evicted. */
export interface CacheSection {
  readonly name: string;
  readonly entriesMax: number;
}

export const SOURCE_BUILDS: CacheSection = { name: "source-builds", entriesMax: 32 };

const CLAIMS = ".claims";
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
 * writes it into a work folder beside it. Rejects as `fill` does, or with a system error.
 */
export async function cached(
  section: CacheSection,
  inputs: readonly string[],
  environment: NodeJS.ProcessEnv,
  fill: (folder: string) => Promise<void>,
): Promise<string> {
  const entry = entryOf(section, inputs, environment);
  if (claim(entry)) return entry;
  const work = makeWorkFolder(section, environment);
  try {
    await fill(work);
    publish(work, entry);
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
  makeDirectories(parent);
  const work = mkdtempSync(join(parent, WORK_PREFIX));
  mkdirSync(join(work, CLAIMS));
  claim(work);
  return work;
}

/** Returns false if the entry does not exist, or is being evicted. */
function claim(entry: string): boolean {
  const owner = thisProcess();
  return succeeds(["ENOENT"], () => {
    writeFileSync(join(entry, CLAIMS, `${owner.scope}-${owner.pid}`), JSON.stringify(owner));
    utimesSync(entry, new Date(), new Date());
    dropStaleClaims(entry);
  });
}

function publish(work: string, entry: string): void {
  // If a concurrent build finished first, its result will do. One that cannot be claimed is half evicted.
  while (!succeeds(["ENOTEMPTY", "EEXIST"], () => renameSync(work, entry)) && !claim(entry)) evict(entry);
}

function trim(parent: string, entriesMax: number): void {
  const folders = readdirSync(parent, { withFileTypes: true })
    .filter((child) => child.isDirectory())
    .map(({ name }) => ({ name, ageMs: ageMsOf(join(parent, name)) }))
    .sort((a, b) => a.ageMs - b.ageMs);
  const surplus = folders.filter(({ name }) => !name.startsWith(WORK_PREFIX)).slice(entriesMax);
  const abandoned = folders.filter(({ name, ageMs }) => name.startsWith(WORK_PREFIX) && ageMs > WORK_GRACE_MS);
  for (const { name } of [...surplus, ...abandoned]) evict(join(parent, name));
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

/** Returns false if `action` throws a system error with one of these codes. Rethrows any other error. */
function succeeds(codes: readonly string[], action: () => unknown): boolean {
  try {
    action();
    return true;
  } catch (error) {
    if (isSystemError(error) && codes.includes(error.code ?? "")) return false;
    throw error;
  }
}
