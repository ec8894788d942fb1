/** Turns the keys of list responses into the history's key-value pairs, which large lists share with earlier ones. */
import type { KeyValue } from "../../../../proto/gen/mvccpb.ts";
import type { RecordedKeyValue } from "../../../model/calls.ts";
import type { Keys } from "../../keys.ts";
import type { KvWorkload } from "../../kv.ts";

const decoder = new TextDecoder();

/** The keys of one response so far. Any number of responses may be filled at a time. */
export interface ListedResponse {
  readonly kvs: RecordedKeyValue[];
  /** How many of `kvs` an earlier response has too. `Recorder.list` needs it. */
  sharedKeys: number;
}

/** The pair that each key of the run was last listed with. All API servers of a run use the same instance. */
export class ListedKeys {
  readonly #keys: Keys;
  readonly #kv: Pick<KvWorkload, "valueCode" | "observed">;
  /** By key index: the pair, and its value and lease in the form in which a response has them. */
  readonly #pairs: (RecordedKeyValue | undefined)[];
  readonly #values: Int32Array;
  readonly #leases: BigInt64Array;

  /** Without `sharesPairs`, every response gets pairs of its own, as it does when a small history is read back. */
  constructor(keys: Keys, kv: Pick<KvWorkload, "valueCode" | "observed">, sharesPairs: boolean) {
    const length = sharesPairs ? keys.count : 0;
    this.#keys = keys;
    this.#kv = kv;
    this.#pairs = Array.from({ length });
    this.#values = new Int32Array(length);
    this.#leases = new BigInt64Array(length);
  }

  /** Appends the next key to `response`. Nothing of `kv` is kept, and an unchanged key allocates nothing. */
  add(response: ListedResponse, kv: KeyValue): void {
    const index = this.#keys.indexOf(kv.key);
    const value = this.#kv.valueCode(kv.value);
    // The code of a foreign value may later stand for another text.
    const isShareable = index >= 0 && index < this.#pairs.length && value >= 0;
    const last = isShareable ? this.#pairs[index] : undefined;
    if (
      last !== undefined &&
      last.modRevision === kv.modRevision &&
      last.createRevision === kv.createRevision &&
      last.version === kv.version &&
      this.#values[index] === value &&
      this.#leases[index] === kv.lease
    ) {
      response.kvs.push(last);
      response.sharedKeys++;
      return;
    }
    const pair = { key: last?.key ?? decoder.decode(kv.key), ...this.#kv.observed(kv, value) };
    response.kvs.push(pair);
    if (!isShareable) return;
    this.#pairs[index] = pair;
    this.#values[index] = value;
    this.#leases[index] = kv.lease;
  }
}
