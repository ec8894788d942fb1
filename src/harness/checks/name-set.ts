/** A set of key names that takes one bit for each of the load's keys, which differ only in their last digits. */
import type { KeyRange } from "../model/calls.ts";
import { inRange, precedes } from "./model/store.ts";

/** For each group of names: its first possible name, how many digits vary, and a bit for each name, in base 64. */
export type PackedNames = readonly (readonly [first: string, digits: number, bits: string])[];

/** The names that differ in at most their last three digits. */
interface Group {
  readonly first: string;
  readonly last: string;
  readonly digits: number;
  readonly bits: Buffer;
}

const LAST_DIGITS = /\d{0,3}$/;

export class NameSet {
  readonly #groups = new Map<string, Group>();

  constructor(packed: PackedNames = []) {
    for (const [first, digits, bits] of packed) this.#group(first, digits).bits.write(bits, "base64");
  }

  get size(): number {
    let size = 0;
    for (const { bits } of this.#groups.values())
      for (const byte of bits) for (let rest = byte; rest !== 0; rest &= rest - 1) size++;
    return size;
  }

  add(name: string): void {
    this.#set(name, true);
  }

  delete(range: KeyRange): void {
    const { key, rangeEnd = "" } = range;
    if (rangeEnd === "") {
      this.#set(key, false);
      return;
    }
    for (const { first, last, digits, bits } of this.#groups.values()) {
      if (precedes(last, key) || (rangeEnd !== "\0" && !precedes(first, rangeEnd))) continue;
      if (inRange(first, range) && inRange(last, range)) bits.fill(0);
      else
        for (let number = 0; number < 10 ** digits; number++)
          if (inRange(withNumber(first, digits, number), range)) setBit(bits, number, false);
    }
  }

  pack(): PackedNames {
    const groups = [...this.#groups.values()].filter(({ bits }) => bits.some((byte) => byte !== 0));
    return groups.map(({ first, digits, bits }) => [first, digits, bits.toString("base64")]);
  }

  #set(name: string, isMember: boolean): void {
    const [ending] = LAST_DIGITS.exec(name) as RegExpExecArray;
    const { bits } = this.#group(withNumber(name, ending.length, 0), ending.length);
    setBit(bits, Number(ending), isMember);
  }

  #group(first: string, digits: number): Group {
    let group = this.#groups.get(first);
    if (group === undefined) {
      const count = 10 ** digits;
      group = { first, last: withNumber(first, digits, count - 1), digits, bits: Buffer.alloc(Math.ceil(count / 8)) };
      this.#groups.set(first, group);
    }
    return group;
  }
}

/** Replaces the last `digits` characters of `name`. */
function withNumber(name: string, digits: number, number: number): string {
  return digits === 0 ? name : name.slice(0, -digits) + String(number).padStart(digits, "0");
}

function setBit(bits: Buffer, number: number, isSet: boolean): void {
  const byte = bits[number >> 3] as number;
  const mask = 1 << (number & 7);
  bits[number >> 3] = isSet ? byte | mask : byte & ~mask;
}
