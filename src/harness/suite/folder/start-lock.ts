/**
 * Lets one process at a time start or resume a suite in a reports folder. Once it has, its journal keeps others out.
 *
 * The lock is a folder with one file, which describes the holder. A process takes it by renaming a folder of its own to
 * that name, which succeeds only if the lock is absent or empty. Each holder's file has a new name, so a process that
 * removes the file of a dead holder cannot remove that of its successor. flock would need an optional dependency.
 */
import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync, renameSync, rmdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { stateOf, thisProcess } from "../../host/owner.ts";
import { succeeds } from "../../model/exit.ts";
import { makeFolder } from "../../run/folder.ts";
import { findConfined } from "../../stored/confined-path.ts";
import { parseAppended } from "../../stored/formats/format.ts";
import { TAKEOVER_MS } from "./journal.ts";
import { JOURNAL_LINE, type JournalLine } from "./journal-format.ts";

/** POSIX allows either code for a folder that is not empty. */
const OCCUPIED: readonly string[] = ["ENOTEMPTY", "EEXIST"];

/** Calls `start` under the lock. Returns null if another process holds it. Throws `RunError` or system errors. */
export function withStartLock<T>(reportsDir: string, suite: string, start: () => T): T | null {
  const lock = join(reportsDir, `.${suite}.lock`);
  const file = randomUUID();
  const own = join(reportsDir, makeFolder(reportsDir, `.${suite}.lock.new`));
  let isHeld = false;
  try {
    writeFileSync(join(own, file), JSON.stringify({ type: "owner", ...thisProcess() } satisfies JournalLine));
    const take = (): boolean => succeeds(OCCUPIED, () => renameSync(own, lock));
    isHeld = take();
    if (!isHeld) {
      // The holder may release the lock meanwhile.
      succeeds(["ENOENT"], () => releaseIfAbandoned(lock));
      isHeld = take();
    }
    return isHeld ? start() : null;
  } finally {
    release(isHeld ? lock : own, file);
  }
}

function releaseIfAbandoned(lock: string): void {
  for (const file of readdirSync(lock)) {
    const path = findConfined(lock, file, "file");
    if (path === null) continue;
    const holder = parseAppended(readFileSync(path, "utf8"), JOURNAL_LINE);
    const state = holder?.type === "owner" ? stateOf(holder) : "unknown";
    const isOld = Math.abs(Date.now() - statSync(path).mtimeMs) > TAKEOVER_MS;
    if (state === "gone" || (state === "unknown" && isOld)) release(lock, file);
  }
}

function release(folder: string, file: string): void {
  rmSync(join(folder, file), { force: true });
  // Another process may already have taken the empty lock.
  succeeds([...OCCUPIED, "ENOENT"], () => rmdirSync(folder));
}
