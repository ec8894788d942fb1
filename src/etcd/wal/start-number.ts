/**
 * Gives each start of a member a number far above the previous one, even if the wall clock went back. Counters that
 * begin at it (forwarded proposals, read rounds, request ids) never repeat, so the leader never confuses them with
 * stale ones.
 */
import type { Disk } from "../../env/disk.ts";
import { replaceFile } from "./replace-file.ts";
import { WalError } from "./segment.ts";

const FILE = "start-number";
/** The minimum gap between two starts: enough for one id per microsecond for over an hour. */
const SPAN = 2 ** 32;

/**
 * Resolves with a durable start number: microseconds since 1970, or more if the clock is behind an earlier start.
 * Rejects with `WalError` if the file is corrupt, or with the system error.
 */
export async function takeStartNumber(disk: Disk, wallMs: number): Promise<number> {
  const before = (await disk.list(".")).includes(FILE) ? parse(await disk.read(FILE)) : 0;
  const number = Math.max(Math.floor(wallMs * 1000), before + SPAN);
  if (!Number.isSafeInteger(number))
    throw new WalError(`${FILE}: the start number ${before} is too large to increment`);
  await replaceFile(disk, FILE, `${number}\n`);
  return number;
}

function parse(bytes: Uint8Array): number {
  const text = Buffer.from(bytes).toString("latin1");
  const number = Number(text);
  if (!/^[0-9]+\n$/.test(text) || !Number.isSafeInteger(number))
    throw new WalError(`${FILE}: damaged: expected a number and a newline, got ${JSON.stringify(text.slice(0, 40))}`);
  return number;
}
