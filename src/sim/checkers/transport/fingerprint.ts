/** A hash of plain data. It is independent of the peers' wire format, so a mistake in that cannot cancel out. */
import { crc32c } from "../../../base/crc32c.ts";

/** The order of an object's fields does not matter. The result is a small integer, which makes a cheap key. */
export function fingerprintOf(value: unknown): number {
  return hashOf(value) >> 1;
}

function hashOf(value: unknown): number {
  if (typeof value === "string") return hashOfText(value);
  if (typeof value !== "object") return mixed(Number(value) | 0, (Number(value) / 2 ** 32) | 0);
  if (value === null) return 1;
  if (value instanceof Uint8Array) return mixed(crc32c(value), value.length);
  let hash = 2;
  if (Array.isArray(value)) for (const item of value) hash = mixed(hash, hashOf(item));
  else
    for (const name in value)
      hash = (hash + mixed(hashOfText(name), hashOf((value as Record<string, unknown>)[name]))) | 0;
  return hash;
}

function hashOfText(text: string): number {
  let hash = 3;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash;
}

function mixed(one: number, other: number): number {
  const hash = Math.imul(Math.imul(one, 0x9e3779b1) ^ other, 0x85ebca6b);
  return Math.imul(hash ^ (hash >>> 15), 0xc2b2ae35) ^ 4;
}
