/** A private temporary folder for keys. It is outside the run folder, which people share and CI uploads. */
import { chownSync, lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { type OwnerProcess, stateOf, thisProcess } from "./owner.ts";
import { ifKilled } from "./watchdog.ts";

const PREFIX = "faultline-keys-";
const OWNER_FILE = "owner.json";

/** The contents of files by their names. */
export type KeyFiles = ReadonlyMap<string, string | Uint8Array>;

/** The creator must call `remove`. After a kill the watchdog does that, or else the next folder's creation. */
export class KeyFolder {
  readonly path: string;
  readonly #cancelRemoval: () => void;

  /** Only `user`, by default faultline's own, can read the files. Throws the system's error. */
  constructor(files: KeyFiles, user?: { readonly uid: number; readonly gid: number }) {
    const parent = resolve(tmpdir());
    this.path = mkdtempSync(join(parent, PREFIX));
    this.#cancelRemoval = ifKilled({ kind: "folder", path: this.path });
    try {
      writeFileSync(join(this.path, OWNER_FILE), JSON.stringify(thisProcess()));
      for (const [name, content] of files) writeFileSync(join(this.path, name), content, { mode: 0o600 });
      // The folder comes last, so that the user cannot replace a file with a link before it is handed over.
      if (user !== undefined)
        for (const name of [...files.keys(), "."]) chownSync(join(this.path, name), user.uid, user.gid);
      for (const name of readdirSync(parent)) if (name.startsWith(PREFIX)) removeIfAbandoned(join(parent, name));
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
    this.#cancelRemoval();
  }
}

function removeIfAbandoned(folder: string): void {
  try {
    // Any user can create a folder with such a name, but not a file that belongs to this one.
    const file = join(folder, OWNER_FILE);
    const stats = lstatSync(file);
    if (!stats.isFile() || stats.uid !== process.getuid?.()) return;
    const owner = JSON.parse(readFileSync(file, "utf8")) as OwnerProcess;
    if (stateOf(owner) === "gone") rmSync(folder, { recursive: true, force: true });
  } catch {
    // The folder is another user's, or its owner is just creating or removing it.
  }
}
