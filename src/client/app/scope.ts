/** What the parts of the application API share: the raw client, a namespace, and the resources that `close` ends. */

import { prefixEnd } from "../../base/bytes.ts";
import { owned, ownedConcat } from "../../base/owned-bytes.ts";
import type { Prng } from "../../base/prng.ts";
import type { Clock } from "../../env/clock.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import type { Signal } from "../callbacks.ts";
import type { EtcdClient } from "../client.ts";
import { clientClosed, hadNoEffect } from "../errors.ts";
import { toBytes } from "../request.ts";
import type { Entry } from "./entries.ts";
import { OutcomeUnknown } from "./errors.ts";

/** @internal */
export interface Resource {
  close(): void | Promise<void>;
}

/**
 * One `Etcd`, with all its namespaces.
 * @internal
 */
export interface Root {
  readonly client: EtcdClient;
  readonly clock: Clock;
  readonly prng: Prng;
  /** The open sessions, mirrors and watches. */
  readonly resources: Set<Resource>;
  isClosing: boolean;
}

/** @internal */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Decodes UTF-8. Unlike `TextDecoder`, it keeps a leading byte order mark. */
export function asText(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}

/** Copies, because a decoded field is a view that would keep the whole received message alive. */
export function asBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/** A string that is equal for equal keys only, unlike their UTF-8 decoding. */
export function idOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1");
}

/**
 * A namespace of a client, and the form in which it returns values.
 * @internal
 */
export class Scope<Value> {
  readonly root: Root;
  readonly namespace: Uint8Array;
  readonly decode: (bytes: Uint8Array) => Value;

  constructor(root: Root, namespace: Uint8Array, decode: (bytes: Uint8Array) => Value) {
    this.root = root;
    this.namespace = namespace;
    this.decode = decode;
  }

  /** The key in the store. Throws TypeError, naming `label` and `name`, for an empty key or another type. */
  key(key: unknown, label: string, name = "key"): Uint8Array {
    const bytes = toBytes(key, label, name);
    if (bytes.length === 0) throw new TypeError(`${label}: ${name} must not be empty`);
    return this.#qualify(bytes);
  }

  /** The range in the store of the keys with this prefix. Throws TypeError. */
  range(prefix: unknown, label: string): KeyRange {
    const key = owned(this.#qualify(toBytes(prefix, label, "prefix")));
    // etcd has no empty key; the range from "\0" to "\0" means all keys.
    return { key: key.length === 0 ? new Uint8Array(1) : key, rangeEnd: prefixEnd(key) };
  }

  /** The range of the keys `NAME/...`, which hold a lock's waiters, an election's candidates or a service's records. */
  folder(name: unknown, label: string): KeyRange {
    const key = ownedConcat([this.key(name, label, "name"), Buffer.from("/")]);
    return { key, rangeEnd: prefixEnd(key) };
  }

  /** A key of the store as the application sees it. */
  local(key: Uint8Array): Uint8Array {
    return key.subarray(this.namespace.length);
  }

  entry({ key, value, createRevision, modRevision, version, lease }: KeyValue): Entry<Value> {
    const keyBytes = asBytes(this.local(key));
    return { key: asText(keyBytes), keyBytes, value: this.decode(value), createRevision, modRevision, version, lease };
  }

  /** Makes `close` end the resource, until it is deleted from `root.resources`. Throws if the client is closed. */
  own(resource: Resource): void {
    if (this.root.isClosing) throw clientClosed();
    this.root.resources.add(resource);
  }

  #qualify(key: Uint8Array): Uint8Array {
    return this.namespace.length === 0 ? key : ownedConcat([this.namespace, key]);
  }
}

/**
 * The error for a failed read or wait: the signal's reason if that ended it, as in Node's own APIs.
 * @internal
 */
export function readFailure(error: unknown, signal: Signal | undefined): unknown {
  return signal?.aborted && error instanceof GrpcError && error.code === StatusCode.CANCELLED ? signal.reason : error;
}

/**
 * The error for a failed write: OutcomeUnknown, unless it definitely had no effect.
 * @internal
 */
export function writeFailure(error: unknown, signal: Signal | undefined): unknown {
  const failure = readFailure(error, signal);
  return error instanceof GrpcError && !hadNoEffect(error) ? new OutcomeUnknown(error, failure) : failure;
}

/** @internal */
export function isCompacted(error: unknown): boolean {
  return error instanceof GrpcError && error.code === StatusCode.OUT_OF_RANGE && error.message.endsWith("compacted");
}
