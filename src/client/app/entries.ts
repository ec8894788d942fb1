/** The values that the application API returns, and the options that its requests share. */
import { Known } from "../options.ts";

/** A key with its value and metadata. */
export interface Entry<Value = string> {
  /** The key without the namespace, decoded as UTF-8. */
  readonly key: string;
  /** The same as bytes, for keys that are not text. */
  readonly keyBytes: Uint8Array;
  readonly value: Value;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of writes since the key was created. */
  readonly version: number;
  /** The lease that the key is attached to; 0n if none. */
  readonly lease: bigint;
}

/** A change of one key. */
export type WatchEvent<Value = string> = {
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** The revision of the change. The changes of one transaction share it. */
  readonly revision: number;
  /** The value before the change, if the watch asked for it and the key existed; otherwise null. */
  readonly previous: Value | null;
} & ({ readonly type: "put"; readonly value: Value } | { readonly type: "delete"; readonly value: null });

/** The options of a single request. */
export interface RequestOptions {
  /** Timeout including retries, in milliseconds. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Rejects the call with the signal's reason; a write that has been sent rejects with OutcomeUnknown. */
  readonly signal?: AbortSignal | undefined;
}

/** @internal */
export const REQUEST_NAMES: Readonly<Record<keyof RequestOptions, true>> = { timeoutMs: true, signal: true };
/** @internal */
export const REQUEST_OPTIONS: Known<RequestOptions> = new Known<RequestOptions>(REQUEST_NAMES);

declare global {
  /** Merges with Node's or the DOM's declaration, so that this package's types also compile without either. */
  interface AbortSignal {
    readonly aborted: boolean;
  }
}
