/** Stores the carries of a run. The layers of the base have files of their own, which consecutive carries share. */
import type { Carry } from "../../checks/epochs/step.ts";
import { Layer } from "../../checks/index/layer.ts";
import { type Past, pastKeysOf } from "../../checks/index/past.ts";
import type { Value } from "../../checks/model/store.ts";
import { NameSet } from "../../checks/name-set.ts";
import {
  deleteLayer,
  epochFolder,
  type LayerFile,
  readCarry,
  readLayer,
  writeCarry,
  writeLayer,
} from "../../stored/epochs/files.ts";
import { HistoryError } from "../../stored/reader.ts";
import { RunFileError } from "../../stored/run-file-error.ts";

/** The keys of a past in version 1. Each change refers to its key by an index of `keys`. */
interface PastKeysV1 {
  readonly keys: readonly string[];
  readonly changes: readonly (readonly [key: number, Value, number, number, number, lease: string | null])[];
}

export class CarryWriter {
  readonly #folder: string;
  /** The layers of the newest carry. */
  #current = new Map<Layer, LayerFile>();
  /** The names of all layers on disk. */
  readonly #written = new Set<string>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** The files that the newest carry needs beside its own. */
  get layerFiles(): readonly LayerFile[] {
    return [...this.#current.values()];
  }

  /**
   * Stores the state that `epoch` starts from, and returns its size before compression. `carry` is null after the last
   * epoch. Throws system errors.
   */
  write(epoch: number, carry: Carry | null): number {
    if (carry === null) {
      this.#current.clear();
      return 0;
    }
    const { past } = carry.model;
    const fileOf = (layer: Layer): LayerFile => this.#current.get(layer) ?? writeLayer(this.#folder, layer.encode());
    this.#current = new Map(past?.layers.map((layer) => [layer, fileOf(layer)]));
    const layers = this.layerFiles.map(({ name }) => name);
    for (const name of layers) this.#written.add(name);
    const stored = { ...carry, model: { ...carry.model, past: past && { ...past, layers } } };
    return this.layerFiles.reduce((sum, { rawBytes }) => sum + rawBytes, writeCarry(this.#folder, epoch, stored));
  }

  /** Deletes the layers that neither a kept epoch nor the newest carry needs. Throws system errors. */
  prune(isKept: (layer: string) => boolean): void {
    for (const name of this.#written) {
      if (isKept(name) || this.layerFiles.some((file) => file.name === name)) continue;
      deleteLayer(this.#folder, name);
      this.#written.delete(name);
    }
  }
}

/** The state that `epoch` starts from. Null if it is gone, or of an unknown version. Throws `RunFileError`. */
export function loadCarry(folder: string, epoch: number): Carry | null {
  const stored = readCarry(folder, epoch);
  if (stored === undefined) return null;
  const carry = stored.carry as Carry;
  try {
    if (stored.version === 1) return fromVersion1(carry);
    const { past } = carry.model;
    const names = (past?.layers ?? []) as unknown as readonly string[];
    return withPast(carry, past && { ...past, layers: names.map((name) => Layer.decode(readLayer(folder, name))) });
  } catch (error) {
    if (error instanceof RunFileError || "code" in (error as Error)) throw error;
    throw new HistoryError(`${epochFolder(folder, epoch)}: its carry is damaged (${(error as Error).message})`);
  }
}

/** Version 1 listed every key, both in the past and in the state of the check `converged`. */
function fromVersion1(carry: Carry): Carry {
  const { keys = [], changes = [], ...rest } = (carry.model.past ?? {}) as Past & Partial<PastKeysV1>;
  const log = changes.map(([key, value, createRevision, modRevision, version, lease]) => {
    return { key: { name: keys[key] as string }, value, createRevision, modRevision, version, lease };
  });
  const upgraded = withPast(carry, carry.model.past && { ...rest, ...pastKeysOf(log) });
  const { converged } = carry.checks as { readonly converged?: { readonly unread: readonly string[] } };
  if (converged === undefined) return upgraded;
  const unread = new NameSet();
  for (const name of converged.unread) unread.add(name);
  return { ...upgraded, checks: { ...carry.checks, converged: { ...converged, unread: unread.pack() } } };
}

function withPast(carry: Carry, past: Past | null): Carry {
  return { ...carry, model: { ...carry.model, past } };
}
