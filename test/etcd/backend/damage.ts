/** Corrupts a file in place, so that a process that has it memory-mapped sees the change too. */
import assert from "node:assert/strict";
import { closeSync, openSync, readFileSync, writeSync } from "node:fs";

export const PAGE_BYTES = 4096;

/** Calls `change` at each occurrence of `marker` in the file, then writes the modified bytes back. */
export function damageAt(path: string, marker: string | Uint8Array, change: (file: Buffer, at: number) => void): void {
  const file = readFileSync(path);
  const offsets: number[] = [];
  for (let at = file.indexOf(marker); at >= 0; at = file.indexOf(marker, at + 1)) offsets.push(at);
  assert.ok(offsets.length > 0, `${path} holds the marker`);
  for (const at of offsets) change(file, at);
  const descriptor = openSync(path, "r+");
  writeSync(descriptor, file, 0, file.length, 0);
  closeSync(descriptor);
}

export function flipBit(file: Buffer, at: number, bit = 0): void {
  file.writeUInt8(file.readUInt8(at) ^ (1 << bit), at);
}
