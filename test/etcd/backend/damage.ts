/** Damage to a file in place, so that a process which has it mapped sees it too. */
import assert from "node:assert/strict";
import { closeSync, openSync, readFileSync, writeSync } from "node:fs";

export const PAGE_BYTES = 4096;

/** Has `change` alter the file's bytes at each place where `marker` begins, and writes them back. */
export function damageAt(path: string, marker: string | Uint8Array, change: (file: Buffer, at: number) => void): void {
  const file = readFileSync(path);
  const places: number[] = [];
  for (let at = file.indexOf(marker); at >= 0; at = file.indexOf(marker, at + 1)) places.push(at);
  assert.ok(places.length > 0, `${path} holds the marker`);
  for (const at of places) change(file, at);
  const descriptor = openSync(path, "r+");
  writeSync(descriptor, file, 0, file.length, 0);
  closeSync(descriptor);
}

export function flipBit(file: Buffer, at: number, bit = 0): void {
  file.writeUInt8(file.readUInt8(at) ^ (1 << bit), at);
}
