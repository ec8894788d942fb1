/** The pod's side of a file transfer: `pack FOLDER` writes an archive to its output, `unpack FOLDER` reads one. */

import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { exitAfterOutput } from "../../../../env/node/exit.ts";
import { packFolder, Unpacker } from "./archive.ts";

/**
 * Unpacks beside the folder's files and then renames, so that a program that waits for a file never sees a part. A name
 * that exists is from an earlier attempt whose response was lost, and may be in use.
 */
async function unpack(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const staging = mkdtempSync(join(folder, ".incoming-"));
  const unpacker = new Unpacker(staging, Number.POSITIVE_INFINITY);
  try {
    for await (const chunk of process.stdin) {
      unpacker.write(chunk as Buffer);
      if (unpacker.isComplete) break;
    }
    if (!unpacker.isComplete) throw new Error("the archive is incomplete");
    for (const name of readdirSync(staging))
      if (!existsSync(join(folder, name))) renameSync(join(staging, name), join(folder, name));
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

const [action, folder = ""] = process.argv.slice(2);
try {
  await (action === "pack" ? pipeline(packFolder(folder), process.stdout) : unpack(folder));
} catch (error) {
  console.error((error as Error).message);
  process.exitCode = 1;
}
await exitAfterOutput();
