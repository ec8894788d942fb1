/** The faults of a snapshot transfer that TCP does not cause: a file that cannot be read, and a bit that flips. */
import type { Prng } from "../../base/prng.ts";
import type { SnapshotSource } from "../../env/transport.ts";
import type { World } from "../world/world.ts";

export interface FaultySnapshot {
  readonly source: SnapshotSource;
  /** For the transfer's socket. */
  readonly tamper: ((segment: Buffer) => void) | null;
  /** Whether a bit has flipped. */
  readonly isDamaged: () => boolean;
}

/** A run of this many bytes of the file identifies its content among the frames around it. */
const SAMPLE_BYTES = 48;

export class SnapshotFaults {
  readonly #world: World;
  readonly #rng: Prng;
  readonly #probability: () => number;

  /** `probability` is that of each fault, per transfer. */
  constructor(world: World, probability: () => number) {
    this.#world = world;
    this.#rng = world.rng("snapshot faults");
    this.#probability = probability;
  }

  applyTo(source: SnapshotSource): FaultySnapshot {
    const roll = this.#rng.float();
    const at = this.#rng.float() * source.bytes;
    if (roll < this.#probability()) return this.#damaged(source, at);
    const faulty = roll < 2 * this.#probability() ? this.#unreadable(source, at) : source;
    return { source: faulty, tamper: null, isDamaged: () => false };
  }

  #unreadable(source: SnapshotSource, at: number): SnapshotSource {
    const isTruncated = this.#rng.float() < 0.5;
    return withRead(source, async (offset, length) => {
      const bytes = await source.read(offset, length);
      if (offset + length <= at) return bytes;
      this.#world.count("transport: snapshots that could not be read");
      if (isTruncated) return bytes.subarray(0, Math.max(0, Math.floor(at) - offset));
      throw Object.assign(new Error("EIO: read snapshot"), { code: "EIO" });
    });
  }

  #damaged(source: SnapshotSource, at: number): FaultySnapshot {
    let sample: Uint8Array | null = null;
    let isDamaged = false;
    return {
      source: withRead(source, async (offset, length) => {
        const bytes = await source.read(offset, length);
        const last = bytes.subarray(-SAMPLE_BYTES);
        const isDue = offset + length > at && last.length === SAMPLE_BYTES;
        if (isDue && Buffer.from(source.header).indexOf(last) < 0) sample ??= last;
        return bytes;
      }),
      tamper: (segment) => {
        const found = sample === null || isDamaged ? -1 : segment.indexOf(sample);
        if (found < 0) return;
        const middle = found + SAMPLE_BYTES / 2;
        segment[middle] = (segment[middle] as number) ^ 1;
        isDamaged = true;
        this.#world.count("transport: snapshots damaged in transit");
      },
      isDamaged: () => isDamaged,
    };
  }
}

function withRead(source: SnapshotSource, read: SnapshotSource["read"]): SnapshotSource {
  return { header: source.header, bytes: source.bytes, read, close: () => source.close() };
}
