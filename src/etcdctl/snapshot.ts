/** The `snapshot save` and `snapshot status` commands. */
import { randomBytes } from "node:crypto";
import { fstatSync, lstatSync, statSync } from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { Command } from "commander";
import { hasSum, TrailingSum } from "../etcd/backup/sum.ts";
import type { Context } from "./context.ts";
import { badArguments, CommandError, ExitCode, errorText } from "./errors.ts";
import { printTable } from "./table.ts";
import { formatSize } from "./text.ts";

/** A snapshot holds all data, so only its owner may read it. */
const FILE_MODE = 0o600;

export function snapshotSaveCommand(): Command {
  return new Command("save").description("Stores an etcd node backend snapshot to a given file").argument("[filename]");
}

/**
 * Saves a snapshot, with no timeout. Writes to a temporary file and renames it, so the result is either complete and
 * synced, or absent.
 */
export async function snapshotSave(context: Context, args: readonly string[]): Promise<void> {
  const [path] = args;
  if (path === undefined || args.length !== 1) throw badArguments("snapshot save expects one argument");
  const { endpoints } = context.flags;
  if (endpoints.length !== 1)
    throw failed(`snapshot must be requested to one selected node, not multiple [${endpoints.join(" ")}]`);
  const version = await saveTo(context, path).catch((error: Error) => {
    throw failed(errorText(error));
  });
  context.line(`Snapshot saved at ${path}`);
  if (version !== "") context.line(`Server version ${version}`);
}

/** Returns the snapshot's storage version. */
async function saveTo(context: Context, path: string): Promise<string> {
  requireReplaceable(path);
  // Each save has a temporary file of its own. No later save would reuse it, so it must not outlast a signal either.
  const part = `${path}.${randomBytes(4).toString("hex")}.part`;
  const interrupted = context.world.whenInterrupted().then(() => null);
  const file = await open(part, "wx", FILE_MODE);
  try {
    const version = await Promise.race([receive(context, file), interrupted]).finally(() => file.close());
    if (version === null) throw new Error("interrupted: no snapshot was saved");
    await rename(part, path);
    await syncFolder(dirname(path));
    return version;
  } finally {
    await rm(part, { force: true });
  }
}

/** A rename would put a file in the place of a pipe or a device, instead of writing to it. */
function requireReplaceable(path: string): void {
  // A script that passes "-" reads the standard output, and would take the success message for the backup.
  if (path === "-") throw new Error("a snapshot cannot be saved to standard output: name a file");
  const target = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (target === undefined) return;
  // The link /dev/stdout leads to a regular file if the output is redirected to one.
  const streams = lstatSync(path).isSymbolicLink() ? [0, 1, 2].map((fd) => fstatSync(fd, { bigint: true })) : [];
  const isStream = streams.some(({ dev, ino }) => dev === target.dev && ino === target.ino);
  if (!target.isFile() || isStream) throw new Error(`${path} is not a regular file`);
}

/** Returns the snapshot's storage version; "" from a server before 3.6. */
async function receive(context: Context, file: FileHandle): Promise<string> {
  let version = "";
  const sha256 = new TrailingSum();
  let size = 0;
  await context.client().maintenance.snapshot(async (bytes, response) => {
    version = response.version;
    await file.writeFile(bytes);
    sha256.add(bytes);
    size += bytes.length;
  });
  if (!hasSum(size)) throw new Error(`sha256 checksum not found [bytes: ${size}]`);
  if (!sha256.matches()) throw new Error("the snapshot was corrupted in transit: sha256 mismatch");
  await file.sync();
  return version;
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, "r");
  await folder.sync().finally(() => folder.close());
}

export function snapshotStatusCommand(): Command {
  return new Command("status").description("Gets backend snapshot status of a given file").argument("[filename]");
}

/** Reads a snapshot from this or an earlier version, or the database of a stopped member, from Go etcd or etcd-ts. */
export async function snapshotStatus(context: Context, args: readonly string[]): Promise<void> {
  const [path] = args;
  if (path === undefined || args.length !== 1) throw badArguments("snapshot status requires exactly one argument");
  const found = await context.world.readBackup(path).catch((error: Error) => {
    throw new CommandError(ExitCode.ERROR, error.message);
  });
  const { hash, revision, keys: totalKey, bytes: totalSize, version } = found;
  if (context.flags.format === "json") {
    context.line(JSON.stringify({ hash, revision, totalKey, totalSize, version }));
    return;
  }
  const row = [hash.toString(16), `${revision}`, `${totalKey}`, formatSize(totalSize), version];
  if (context.flags.format === "table")
    printTable(context, ["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"], [row]);
  else context.line(row.join(", "));
}

function failed(message: string): CommandError {
  return new CommandError(ExitCode.INTERRUPTED, message);
}
