/** Writes files by rename, so that a reader never sees half of one, and a failed write leaves the old one whole. */
import { randomBytes } from "node:crypto";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/**
 * Creates or replaces the file at `path`. A link there is replaced and not followed, so a received folder cannot
 * redirect the write. That makes it wrong for a path that the user typed, which may be /dev/stdout. Throws system
 * errors, which name `path`.
 */
export function replaceFile(path: string, data: string | Uint8Array, mode = 0o666): void {
  const temporary = join(dirname(path), `.${randomBytes(6).toString("hex")}.tmp`);
  try {
    writeFileSync(temporary, data, { flag: "wx", mode });
    renameSync(temporary, path);
  } catch (error) {
    const failure = error as NodeJS.ErrnoException;
    if (failure.syscall !== "open") rmSync(temporary, { force: true });
    // Node's message ends with the system call and its paths. The temporary name means nothing to the user.
    failure.message = failure.message.replace(/, (open|write|close|rename)\b.*$/s, (_, call) => `, ${call} '${path}'`);
    failure.path = path;
    throw failure;
  }
}
