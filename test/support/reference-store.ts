/**
 * A reference model of the MVCC store: it keeps every change ever made and searches them on each read. It has its own
 * protobuf encoder and CRC, independent of the code under test.
 */
export interface ModelChange {
  readonly main: number;
  readonly sub: number;
  readonly key: string;
  readonly value: string;
  readonly created: number;
  /** Version 0 marks a tombstone. */
  readonly version: number;
  readonly lease: bigint;
}

export class ReferenceStore {
  revision = 1;
  compacted = -1;
  #sub = 0;
  /** Each key's changes, oldest first. */
  readonly #changes = new Map<string, ModelChange[]>();

  /** Returns an independent copy of the current state. */
  copy(): ReferenceStore {
    const copy = new ReferenceStore();
    copy.revision = this.revision;
    copy.compacted = this.compacted;
    copy.#sub = this.#sub;
    for (const [key, changes] of this.#changes) copy.#changes.set(key, [...changes]);
    return copy;
  }

  put(key: string, value: string, lease: bigint): void {
    const before = this.get(key);
    const created = before?.created ?? this.revision + 1;
    this.#add({ key, value, created, version: (before?.version ?? 0) + 1, lease });
  }

  /** Returns whether the key existed. */
  delete(key: string): boolean {
    if (this.get(key) === null) return false;
    this.#add({ key, value: "", created: 0, version: 0, lease: 0n });
    return true;
  }

  #add({ key, value, created, version, lease }: Omit<ModelChange, "main" | "sub">): void {
    const changes = this.#changes.get(key) ?? [];
    changes.push({ main: this.revision + 1, sub: this.#sub++, key, value, created, version, lease });
    this.#changes.set(key, changes);
  }

  /** Closes the open revision, if it has any changes. */
  commit(): void {
    if (this.#sub > 0) this.revision++;
    this.#sub = 0;
  }

  /** Returns null on success, or the reason for the failure. */
  compact(revision: number): "compacted" | "future" | null {
    if (revision <= this.compacted) return "compacted";
    if (revision > this.revision) return "future";
    this.compacted = revision;
    return null;
  }

  get(key: string, at: number = Number.POSITIVE_INFINITY): ModelChange | null {
    const last = this.#changes.get(key)?.findLast(({ main }) => main <= at);
    return last === undefined || last.version === 0 ? null : last;
  }

  /** Returns the live keys in [from, to) at revision `at`, in key order. */
  range(from: string, to: string | null, at: number): readonly ModelChange[] {
    const inside = [...this.#changes.keys()].filter((key) => key >= from && (to === null || key < to));
    const found = inside.flatMap((key) => this.get(key, at) ?? []);
    return found.sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** Returns the changes that a finished compaction keeps, in revision order. */
  kept(): readonly ModelChange[] {
    const kept = [...this.#changes.values()].flatMap((changes) => {
      const newest = changes.findLastIndex(({ main }) => main <= this.compacted);
      return changes.filter(
        ({ main, version }, i) => i > newest || (i === newest && (version > 0 || main === this.compacted)),
      );
    });
    return kept.sort((a, b) => a.main - b.main || a.sub - b.sub);
  }

  /** Returns the changes that a watcher gets from `revision` on, which must not be below the compacted revision. */
  historyFrom(revision: number): readonly ModelChange[] {
    return this.kept().filter(({ main }) => main >= revision);
  }

  hash(revision: number): number {
    const upTo = this.kept().filter(({ main }) => main <= revision);
    const alive = this.range("", null, revision);
    const counted = upTo.filter((change) => {
      if (change.main > this.compacted) return true;
      if (change.version === 0) return false;
      return alive.length === 0 || alive.includes(change);
    });
    const bytes = [...Buffer.from("key")];
    for (const change of counted) bytes.push(...nameOf(change), ...encoded(change));
    return slowCrc32c(bytes);
  }
}

export function nameOf({ main, sub, version }: ModelChange): Uint8Array {
  const name = Buffer.alloc(version === 0 ? 18 : 17);
  name.writeBigUInt64BE(BigInt(main), 0);
  name.write("_", 8);
  name.writeBigUInt64BE(BigInt(sub), 9);
  if (version === 0) name.write("t", 17);
  return name;
}

/** Encodes a change as mvccpb.KeyValue. A tombstone has only the key. */
export function encoded({ key, created, main, version, value, lease }: ModelChange): Uint8Array {
  const bytes: number[] = [];
  const varint = (number: number): void => {
    for (let left = number; ; left = Math.floor(left / 128)) {
      if (left < 128) return void bytes.push(left);
      bytes.push((left % 128) | 128);
    }
  };
  const field = (tag: number, number: number): void => {
    if (number === 0 || version === 0) return;
    bytes.push(tag);
    varint(number);
  };
  const text = (tag: number, content: string): void => {
    if (content === "") return;
    bytes.push(tag);
    varint(content.length);
    bytes.push(...Buffer.from(content, "latin1"));
  };
  text(0x0a, key);
  field(0x10, created);
  field(0x18, main);
  field(0x20, version);
  text(0x2a, value);
  field(0x30, Number(lease));
  return Uint8Array.from(bytes);
}

function slowCrc32c(bytes: readonly number[]): number {
  let crc = 0xffffffff;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}
