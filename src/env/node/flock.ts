/** flock(2) through koffi, because Node lacks it. */
import { closeSync, openSync } from "node:fs";
import { createRequire } from "node:module";
import { constants } from "node:os";
import { getSystemErrorName } from "node:util";
import type Koffi from "koffi";
import { FILE_MODE } from "./disk.ts";

/** The operations of flock, which are the same on Linux, macOS and the BSDs. */
const OPERATIONS = { shared: 1, exclusive: 2 } as const;
const LOCK_NB = 4;

export type Flock =
  | { readonly kind: "acquired"; release(): void }
  | { readonly kind: "conflict" }
  | { readonly kind: "unavailable"; readonly reason: string };

/**
 * Opens `path` with `flags`, and locks it without waiting. The kernel releases the lock when the process ends, however
 * it ends. Child processes do not inherit it, because Node opens every file with O_CLOEXEC. Throws the system error
 * if `path` cannot be opened.
 */
export function tryFlock(path: string, flags: number, mode: keyof typeof OPERATIONS): Flock {
  const koffi = loadKoffi();
  if (koffi === null) return { kind: "unavailable", reason: "the optional dependency koffi cannot be loaded" };
  const flock = koffi.load(null).func("int flock(int fd, int operation)");
  // A FileHandle would be closed, and the lock released, if it were garbage-collected.
  const descriptor = openSync(path, flags, FILE_MODE);
  if (flock(descriptor, OPERATIONS[mode] | LOCK_NB) === 0) {
    let isOpen = true;
    const release = (): void => {
      if (isOpen) closeSync(descriptor);
      isOpen = false;
    };
    return { kind: "acquired", release };
  }
  const errno = koffi.errno();
  closeSync(descriptor);
  // An SMB mount reports a conflict as EACCES.
  if (errno === constants.errno.EWOULDBLOCK || errno === constants.errno.EACCES) return { kind: "conflict" };
  return { kind: "unavailable", reason: `flock of ${path} failed with ${getSystemErrorName(-errno)}` };
}

function loadKoffi(): typeof Koffi | null {
  try {
    return createRequire(import.meta.url)("koffi") as typeof Koffi;
  } catch {
    return null;
  }
}
