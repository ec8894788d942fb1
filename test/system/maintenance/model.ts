/**
 * The reference model: what the store must hold, given the clients' requests and their outcomes. An acknowledged write
 * takes effect at the revision in its response. A write with an unknown outcome takes effect at most once, at any
 * revision whose changes match it. A lease may expire once its TTL has elapsed. Nothing else may change the store.
 */
import { crc32c } from "../../../src/base/crc32c.ts";
import { revisionKey } from "../../../src/etcd/mvcc/revision-key.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import type { Request, Revocation, Value, Write } from "./steps.ts";

/** A key's state after a revision. Version 0 marks a deletion. */
interface Change {
  readonly key: string;
  readonly revision: number;
  /** The sub-revision: the change's position within its revision. */
  readonly sub: number;
  readonly created: number;
  readonly version: number;
  readonly value: Value;
  readonly lease: number;
}

type Effect = Omit<Change, "revision" | "sub">;

interface Lease {
  readonly ttlSeconds: number;
  /** The time until which acknowledged grants and renewals guarantee the lease, or 0 if there were none. */
  untilMs: number;
  revocation: "none" | "sent" | "acknowledged";
  hasEnded: boolean;
}

/** Thrown when the store contradicts the model. */
export class Violation extends Error {
  override readonly name = "Violation";
}

const NOTHING: Value = { text: "", bytes: 0 };
const SHOWN_KEYS_MAX = 8;

export class Model {
  /** The changes that survive compaction, in revision order. */
  #changes: Change[] = [];
  #newest = new Map<string, Change>();
  #revision = 1;
  #compacted = -1;
  readonly #pending = new Set<Request>();
  #acknowledged: { readonly request: Request; readonly revision: number }[] = [];
  readonly #leases = new Map<number, Lease>();

  /** The last revision that the model has observed. */
  get revision(): number {
    return this.#revision;
  }

  /** The compacted revision, or -1 (as in etcd) if there was no compaction. */
  get compacted(): number {
    return this.#compacted;
  }

  /** Records a request as sent. Its outcome is reported at most once; until then it is unknown. */
  sent(request: Request): void {
    if (request.kind === "grant") {
      const { lease, ttlSeconds } = request;
      this.#leases.set(lease, { ttlSeconds, untilMs: 0, revocation: "none", hasEnded: false });
    }
    if (request.kind === "revoke") this.#leaseOf(request.lease).revocation = "sent";
    if (changes(request)) this.#pending.add(request);
  }

  /** Records a successful request with the revision from its response header. */
  acknowledged(request: Write | Revocation, revision: number): void {
    this.#pending.delete(request);
    if (request.kind === "revoke") this.#leaseOf(request.lease).revocation = "acknowledged";
    this.#acknowledged.push({ request, revision });
  }

  /** Records an acknowledged grant or renewal, which guarantees the lease until `untilMs`. */
  leaseExtended(number: number, untilMs: number): void {
    const lease = this.#leaseOf(number);
    lease.untilMs = Math.max(lease.untilMs, untilMs);
  }

  /**
   * Records a request that definitely had no effect. Throws Violation if it failed for a missing lease that must still
   * exist.
   */
  rejected(request: Request, because: "no lease" | "another reason", nowMs: number): void {
    this.#pending.delete(request);
    if (request.kind === "revoke") this.#leaseOf(request.lease).revocation = "none";
    const leases = leasesIn(request);
    if (because === "no lease" && leases.every((lease) => this.#mustLive(this.#leaseOf(lease), nowMs)))
      throw new Violation(`lease ${leases} expired early: ${describeRequest(request)} was rejected`);
  }

  /**
   * Applies the next revision, as a member reported it (deletions have version 0). Throws Violation if no request or
   * lease expiry explains it.
   */
  observe(revision: number, found: readonly KeyValue[], nowMs: number): void {
    if (revision !== this.#revision + 1) throw new Violation(`revision ${revision} comes after ${this.#revision}`);
    this.#expectNoEffect();
    const matches = (request: Request): boolean => isSame(this.#effectsOf(request), found);
    const candidates = this.#acknowledged.filter((each) => each.revision === revision);
    const author = candidates.find(({ request }) => matches(request));
    if (author !== undefined) {
      this.#acknowledged.splice(this.#acknowledged.indexOf(author), 1);
      this.#apply(this.#effectsOf(author.request));
      return;
    }
    const unknown = [...this.#pending].find(matches);
    const expired = unknown === undefined ? this.#expiredBy(found, nowMs) : undefined;
    if (unknown === undefined && expired === undefined) {
      const expected = candidates.map(({ request }) => `, where ${describeRequest(request)} was acknowledged`).join("");
      throw new Violation(
        `revision ${revision} has ${found.map(textOfFound).join(", ")}${expected}: no request explains this`,
      );
    }
    if (unknown !== undefined) {
      this.#apply(this.#effectsOf(unknown));
      // A request that only deletes stays pending, because another pending request could have made the same deletions.
      if (found.some(({ version }) => version > 0)) this.#pending.delete(unknown);
    } else if (expired !== undefined) {
      this.#apply(this.#effectsOf({ kind: "revoke", lease: expired }));
      this.#leaseOf(expired).hasEnded = true;
    }
  }

  /**
   * Declares that the last observed revision is the store's current one. Throws Violation if a later one was
   * acknowledged.
   */
  caughtUp(): void {
    this.#expectNoEffect();
    const [lost] = this.#acknowledged;
    if (lost === undefined) return;
    const text = `${describeRequest(lost.request)} was acknowledged at revision ${lost.revision}`;
    throw new Violation(`${text}, but the cluster is at ${this.#revision}`);
  }

  compact(revision: number): void {
    if (revision <= this.#compacted) return;
    const kept = new Set(this.#at(revision).values());
    this.#changes = this.#changes.filter((change) => change.revision > revision || kept.has(change));
    this.#compacted = revision;
  }

  /** Throws Violation unless `found` is exactly the set of keys at `revision`. */
  expectKeys(revision: number, found: readonly KeyValue[]): void {
    const wrong: string[] = [];
    const keys = new Map(found.map((kv) => [nameIn(kv), kv]));
    for (const change of this.#at(revision).values()) {
      const kv = keys.get(change.key);
      keys.delete(change.key);
      if (kv === undefined) wrong.push(`${textOfChange(change)} is missing`);
      else if (!isChange(change, kv)) wrong.push(`${textOfChange(change)} is ${textOfFound(kv)}`);
    }
    for (const kv of keys.values()) wrong.push(`${textOfFound(kv)} should not exist`);
    if (wrong.length === 0) return;
    const more = wrong.length > SHOWN_KEYS_MAX ? [`and ${wrong.length - SHOWN_KEYS_MAX} more`] : [];
    throw new Violation([`at revision ${revision}:`, ...wrong.slice(0, SHOWN_KEYS_MAX), ...more].join("\n  "));
  }

  /**
   * Computes etcd's HashKV. Of the compacted changes, it includes only those that are still current at `revision`. At
   * least one key must exist at that revision.
   */
  hashAt(revision: number): number {
    const alive = this.#at(revision);
    let hash = crc32c(Buffer.from("key"));
    for (const change of this.#changes) {
      if (change.revision > revision) break;
      if (change.revision <= this.#compacted && alive.get(change.key) !== change) continue;
      hash = crc32c(revisionKey(change.revision, change.sub, change.version === 0), hash);
      hash = crc32c(KeyValue.encode(stored(change)), hash);
    }
    return hash;
  }

  /** Throws Violation if a lease that must exist is missing, or if a revoked or unknown lease is present. */
  expectLeases(found: readonly number[], nowMs: number): void {
    for (const [number, lease] of this.#leases) {
      const exists = found.includes(number);
      if (!exists && this.#mustLive(lease, nowMs)) throw new Violation(`lease ${number} expired early`);
      if (exists && lease.revocation === "acknowledged")
        throw new Violation(`lease ${number} exists although it was revoked`);
    }
    const unknown = found.filter((number) => !this.#leases.has(number));
    if (unknown.length > 0) throw new Violation(`lease ${unknown} was never requested`);
  }

  /** Returns the leases that were requested with a TTL of at most `ttlSeconds`. */
  leasesOf(ttlSeconds: number): readonly number[] {
    return [...this.#leases].filter(([, lease]) => lease.ttlSeconds <= ttlSeconds).map(([number]) => number);
  }

  #at(revision: number): ReadonlyMap<string, Change> {
    if (revision === this.#revision) return this.#newest;
    const state = new Map<string, Change>();
    for (const change of this.#changes) {
      if (change.revision > revision) break;
      if (change.version === 0) state.delete(change.key);
      else state.set(change.key, change);
    }
    return state;
  }

  /** A write that was acknowledged at the current revision but did not create it must have been a no-op. */
  #expectNoEffect(): void {
    const reached = this.#acknowledged.filter(({ revision }) => revision <= this.#revision);
    this.#acknowledged = this.#acknowledged.filter((each) => !reached.includes(each));
    const lost = reached.find(({ request }) => this.#effectsOf(request).length > 0);
    if (lost === undefined) return;
    throw new Violation(
      `revision ${lost.revision} is not ${describeRequest(lost.request)}, which was acknowledged there`,
    );
  }

  #apply(effects: readonly Change[]): void {
    this.#revision++;
    for (const change of effects) {
      this.#changes.push(change);
      if (change.version === 0) this.#newest.delete(change.key);
      else this.#newest.set(change.key, change);
    }
  }

  /** Returns the changes that the request would make in the current state. */
  #effectsOf(request: Request): readonly Change[] {
    const changes = request.kind === "revoke" ? this.#revoke(request.lease) : this.#write(request);
    return changes.map((change, sub) => ({ ...change, revision: this.#revision + 1, sub }));
  }

  #revoke(lease: number): readonly Effect[] {
    return this.#living((change) => change.lease === lease).map(deletionOf);
  }

  #write(request: Request): readonly Effect[] {
    if (request.kind !== "write") return [];
    const { when, operations, otherwise } = request;
    const holds = when === null || this.#newest.has(when.key) === when.exists;
    return (holds ? operations : otherwise).flatMap((operation) => {
      if (operation.kind === "delete")
        return this.#living(({ key }) => key >= operation.key && key < operation.end).map(deletionOf);
      const { key, value, lease } = operation;
      const { created, version } = this.#newest.get(key) ?? { created: this.#revision + 1, version: 0 };
      return [{ key, created, version: version + 1, value, lease }];
    });
  }

  #living(matches: (change: Change) => boolean): readonly Change[] {
    return [...this.#newest.values()].filter(matches).sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** Returns the lease whose expiry would delete exactly the keys in `found`, provided that it may have expired. */
  #expiredBy(found: readonly KeyValue[], nowMs: number): number | undefined {
    const number = this.#newest.get(found[0] === undefined ? "" : nameIn(found[0]))?.lease ?? 0;
    if (number === 0 || this.#mustLive(this.#leaseOf(number), nowMs)) return undefined;
    return isSame(this.#effectsOf({ kind: "revoke", lease: number }), found) ? number : undefined;
  }

  #mustLive({ untilMs, revocation, hasEnded }: Lease, nowMs: number): boolean {
    return nowMs < untilMs && revocation === "none" && !hasEnded;
  }

  #leaseOf(number: number): Lease {
    const lease = this.#leases.get(number);
    if (lease === undefined) throw new Error(`lease ${number} was never requested`);
    return lease;
  }
}

/** Expands a value to its bytes by repeating its text. */
export function bytesOf({ text, bytes }: Value): Uint8Array {
  return Buffer.alloc(bytes, text);
}

/** Compares bytes with a value without expanding it: they must start with its text and repeat with that period. */
function isValue(found: Uint8Array, { text, bytes }: Value): boolean {
  const [length, content] = [text.length, Buffer.from(found.buffer, found.byteOffset, found.length)];
  if (content.length !== bytes || content.toString("latin1", 0, length) !== text) return false;
  return content.compare(content, length, bytes, 0, bytes - length) === 0;
}

function deletionOf({ key }: Change): Effect {
  return { key, created: 0, version: 0, value: NOTHING, lease: 0 };
}

function changes({ kind }: Request): boolean {
  return kind === "write" || kind === "revoke";
}

function leasesIn(request: Request): readonly number[] {
  if (request.kind !== "write") return [request.lease];
  const operations = [...request.operations, ...request.otherwise];
  return [...new Set(operations.flatMap((each) => (each.kind === "put" && each.lease !== 0 ? [each.lease] : [])))];
}

function isSame(effects: readonly Change[], found: readonly KeyValue[]): boolean {
  return effects.length === found.length && effects.every((change, i) => isChange(change, found[i] as KeyValue));
}

function isChange(change: Change, kv: KeyValue): boolean {
  if (nameIn(kv) !== change.key || kv.modRevision !== change.revision || kv.version !== change.version) return false;
  if (change.version === 0) return true;
  if (kv.createRevision !== change.created || kv.lease !== BigInt(change.lease)) return false;
  return isValue(kv.value, change.value);
}

/** Returns the change as the backend stores it. A deletion has only the key. */
function stored({ key, revision, created, version, value, lease }: Change): KeyValue {
  const name = Buffer.from(key);
  if (version === 0) return KeyValue.create({ key: name });
  const [createRevision, modRevision] = [created, revision];
  return { key: name, createRevision, modRevision, version, value: bytesOf(value), lease: BigInt(lease) };
}

function nameIn({ key }: KeyValue): string {
  return Buffer.from(key).toString();
}

function textOfChange({ key, revision, version, value, lease }: Change): string {
  return `${key} (${value.text}of ${value.bytes} bytes, revision ${revision}, version ${version}, lease ${lease})`;
}

function textOfFound(kv: KeyValue): string {
  if (kv.version === 0) return `${nameIn(kv)} deleted`;
  const text = Buffer.from(kv.value.subarray(0, 20))
    .toString()
    .replace(/(\w+ \d+ ).*/s, "$1");
  const details = `revision ${kv.modRevision}, version ${kv.version}, created ${kv.createRevision}, lease ${kv.lease}`;
  return `${nameIn(kv)} (${text}of ${kv.value.length} bytes, ${details})`;
}

/** Describes a request for error messages. */
export function describeRequest(request: Request): string {
  if (request.kind !== "write") return `${request.kind} of lease ${request.lease}`;
  const operations = [...request.operations, ...request.otherwise];
  const [first] = operations.map((each) =>
    each.kind === "put" ? `${each.value.text}to ${each.key}` : `a deletion from ${each.key}`,
  );
  return operations.length === 1 ? `${first}` : `${first} and ${operations.length - 1} more`;
}
