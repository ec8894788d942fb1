/** Helpers that write bbolt files to memory and read them back. */
import assert from "node:assert/strict";
import type { KeyValue } from "../../../src/etcd/backend/backend.ts";
import { BoltReader } from "../../../src/etcd/bolt/read.ts";
import { type AddRow, boltFileOf } from "../../../src/etcd/bolt/write.ts";

export type Contents = Readonly<Record<string, readonly KeyValue[]>>;

export async function fileOf(contents: Contents, sliceRows = 7): Promise<Buffer> {
  const buckets = Object.entries(contents).map(([name, rows]) => ({
    name,
    *rows(add: AddRow, sizesOnly: boolean) {
      for (const [i, { key, value }] of rows.entries()) {
        const row = Buffer.concat([key, sizesOnly ? new Uint8Array(value.length) : value]);
        add(row, key.length);
        // The writer must not keep the row.
        row.fill(0xee);
        if ((i + 1) % sliceRows === 0) yield;
      }
    },
  }));
  const file = await boltFileOf(buckets);
  const pages: Uint8Array[] = [];
  for await (const page of file.read()) pages.push(page);
  const bytes = Buffer.concat(pages);
  assert.equal(bytes.length, file.bytes);
  return bytes;
}

export function open(bytes: Buffer): Promise<BoltReader | null> {
  const read = async (offset: number, length: number) => bytes.subarray(offset, offset + length);
  return BoltReader.open({ bytes: bytes.length, read });
}

export async function contentsOf(bytes: Buffer): Promise<Contents> {
  const reader = await open(bytes);
  assert.ok(reader !== null);
  const contents: Record<string, KeyValue[]> = {};
  for (const name of await reader.buckets()) {
    const rows: KeyValue[] = [];
    for await (const elements of reader.rows(name))
      for (const { key, value } of elements) rows.push({ key: Uint8Array.from(key), value: Uint8Array.from(value) });
    contents[name] = rows;
  }
  return contents;
}
