/**
 * What the store must hold, from what clients asked for and were told. A write that was acknowledged stands at the revision of its
 * answer; one of unknown outcome stands at most once, wherever a revision shows just what it does; a lease may end when its time is up.
 * Nothing else changes the store.
 */
import { crc32c } from "../../../src/base/crc32c.ts";
import { revisionKey } from "../../../src/etcd/mvcc/revision-key.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import type { Request, Revocation, Value, Write } from "./steps.ts";

/** A key as a revision left it; `version` 0: deleted. */
interface Change {
  readonly key: string;
  readonly revision: number;
  /** Its place in the revision. */
  readonly sub: number;
  readonly created: number;
  readonly version: number;
  readonly value: Value;
  readonly lease: number;
}

type Effect = Omit<Change, "revision" | "sub">;

interface Lease {
  readonly ttlSeconds: number;
  /** As far as anybody was promised; 0: nobody was. */
  untilMs: number;
  revocation: "none" | "asked" | "acknowledged";
  hasEnded: boolean;
}

/** The store is not what it must be: says what is wrong with it. */
export class Loss extends Error {
  override readonly name = "Loss";
}

const NOTHING: Value = { text: "", bytes: 0 };
const SHOWN = 8;

export class Model {
  /** What a finished compaction leaves, in order. */
  #changes: Change[] = [];
  #newest = new Map<string, Change>();
  #revision = 1;
  #compacted = -1;
  readonly #open = new Set<Request>();
  #acknowledged: { readonly request: Request; readonly revision: number }[] = [];
  readonly #leases = new Map<number, Lease>();

  /** Up to here all is known. */
  get revision(): number {
    return this.#revision;
  }

  /** -1: never, as etcd has it. */
  get compacted(): number {
    return this.#compacted;
  }

  // ------------------------------------------------------------------------------------------------------------ clients

  /** It is sent now; what becomes of it is said once, or never. */
  asked(request: Request): void {
    if (request.kind === "grant") {
      const { lease, ttlSeconds } = request;
      this.#leases.set(lease, { ttlSeconds, untilMs: 0, revocation: "none", hasEnded: false });
    }
    if (request.kind === "revoke") this.#leaseOf(request.lease).revocation = "asked";
    if (changes(request)) this.#open.add(request);
  }

  /** The store's revision was in the answer. */
  acknowledged(request: Write | Revocation, revision: number): void {
    this.#open.delete(request);
    if (request.kind === "revoke") this.#leaseOf(request.lease).revocation = "acknowledged";
    this.#acknowledged.push({ request, revision });
  }

  /** A grant or a renewal was acknowledged. */
  promised(number: number, untilMs: number): void {
    const lease = this.#leaseOf(number);
    lease.untilMs = Math.max(lease.untilMs, untilMs);
  }

  /** It certainly had no effect. Throws Loss when that can only be because a lease was lost. */
  refused(request: Request, because: "no lease" | "another reason", nowMs: number): void {
    this.#open.delete(request);
    if (request.kind === "revoke") this.#leaseOf(request.lease).revocation = "none";
    const leases = leasesIn(request);
    if (because === "no lease" && leases.every((lease) => this.#mustLive(this.#leaseOf(lease), nowMs)))
      throw new Loss(`lease ${leases} is gone before its time: ${textOf(request)} was refused`);
  }

  // ------------------------------------------------------------------------------------------------------- what was found

  /** The next revision, as a member tells of it: deletions have version 0. Throws Loss when nobody has asked for that. */
  learn(revision: number, found: readonly KeyValue[], nowMs: number): void {
    if (revision !== this.#revision + 1) throw new Loss(`revision ${revision} comes after ${this.#revision}`);
    this.#expectNoEffect();
    const isIt = (request: Request): boolean => isSame(this.#effectsOf(request), found);
    const answered = this.#acknowledged.filter((each) => each.revision === revision);
    const maker = answered.find(({ request }) => isIt(request));
    if (maker !== undefined) {
      this.#acknowledged.splice(this.#acknowledged.indexOf(maker), 1);
      this.#apply(this.#effectsOf(maker.request));
      return;
    }
    const unknown = [...this.#open].find(isIt);
    const expired = unknown === undefined ? this.#expiredBy(found, nowMs) : undefined;
    if (unknown === undefined && expired === undefined) {
      const owed = answered.map(({ request }) => `, where ${textOf(request)} was acknowledged`).join("");
      throw new Loss(`revision ${revision} has ${found.map(textOfFound).join(", ")}${owed}: nobody asked for that`);
    }
    if (unknown !== undefined) {
      this.#apply(this.#effectsOf(unknown));
      // Of several that only delete it may have been another: they stay.
      if (found.some(({ version }) => version > 0)) this.#open.delete(unknown);
    } else if (expired !== undefined) {
      this.#apply(this.#effectsOf({ kind: "revoke", lease: expired }));
      this.#leaseOf(expired).hasEnded = true;
    }
  }

  /** The store's revision is the one that was learned last. Throws Loss when more was acknowledged. */
  learned(): void {
    this.#expectNoEffect();
    const [lost] = this.#acknowledged;
    if (lost === undefined) return;
    const text = `${textOf(lost.request)} was acknowledged at revision ${lost.revision}`;
    throw new Loss(`${text}, and the cluster is at ${this.#revision}`);
  }

  compact(revision: number): void {
    if (revision <= this.#compacted) return;
    const kept = new Set(this.#at(revision).values());
    this.#changes = this.#changes.filter((change) => change.revision > revision || kept.has(change));
    this.#compacted = revision;
  }

  // ---------------------------------------------------------------------------------------------------------- what must be

  /** Throws Loss when these are not all keys of that revision, in order. */
  expectKeys(revision: number, found: readonly KeyValue[]): void {
    const wrong: string[] = [];
    const keys = new Map(found.map((kv) => [nameIn(kv), kv]));
    for (const change of this.#at(revision).values()) {
      const kv = keys.get(change.key);
      keys.delete(change.key);
      if (kv === undefined) wrong.push(`${textOfChange(change)} is missing`);
      else if (!isChange(change, kv)) wrong.push(`${textOfChange(change)} is ${textOfFound(kv)}`);
    }
    for (const kv of keys.values()) wrong.push(`${textOfFound(kv)} is there and should not be`);
    if (wrong.length === 0) return;
    const more = wrong.length > SHOWN ? [`and ${wrong.length - SHOWN} more`] : [];
    throw new Loss([`at revision ${revision}:`, ...wrong.slice(0, SHOWN), ...more].join("\n  "));
  }

  /** etcd's HashKV, which counts of what is compacted only what is as it was. Some key must be there at that revision. */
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

  /** Throws Loss when a lease is missing that must live, or one is there that cannot. */
  expectLeases(found: readonly number[], nowMs: number): void {
    for (const [number, lease] of this.#leases) {
      const isThere = found.includes(number);
      if (!isThere && this.#mustLive(lease, nowMs)) throw new Loss(`lease ${number} is gone before its time`);
      if (isThere && lease.revocation === "acknowledged")
        throw new Loss(`lease ${number} is there though it was revoked`);
    }
    const unknown = found.filter((number) => !this.#leases.has(number));
    if (unknown.length > 0) throw new Loss(`nobody asked for lease ${unknown}`);
  }

  /** Those that were asked for with so little time, or less. */
  leasesOf(ttlSeconds: number): readonly number[] {
    return [...this.#leases].filter(([, lease]) => lease.ttlSeconds <= ttlSeconds).map(([number]) => number);
  }

  // --------------------------------------------------------------------------------------------------------------- inside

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

  /** What was acknowledged at the newest revision and did not make it must have changed nothing. */
  #expectNoEffect(): void {
    const reached = this.#acknowledged.filter(({ revision }) => revision <= this.#revision);
    this.#acknowledged = this.#acknowledged.filter((each) => !reached.includes(each));
    const lost = reached.find(({ request }) => this.#effectsOf(request).length > 0);
    if (lost === undefined) return;
    throw new Loss(`revision ${lost.revision} is not ${textOf(lost.request)}, which was acknowledged there`);
  }

  #apply(effects: readonly Change[]): void {
    this.#revision++;
    for (const change of effects) {
      this.#changes.push(change);
      if (change.version === 0) this.#newest.delete(change.key);
      else this.#newest.set(change.key, change);
    }
  }

  /** What a request would change now. */
  #effectsOf(request: Request): readonly Change[] {
    const changes = request.kind === "revoke" ? this.#end(request.lease) : this.#write(request);
    return changes.map((change, sub) => ({ ...change, revision: this.#revision + 1, sub }));
  }

  #end(lease: number): readonly Effect[] {
    return this.#living((change) => change.lease === lease).map(deletionOf);
  }

  #write(request: Request): readonly Effect[] {
    if (request.kind !== "write") return [];
    const { when, operations, otherwise } = request;
    const holds = when === null || this.#newest.has(when.key) === when.isThere;
    return (holds ? operations : otherwise).flatMap((operation) => {
      if (operation.kind === "delete")
        return this.#living(({ key }) => key >= operation.key && key < operation.end).map(deletionOf);
      const { key, value, lease } = operation;
      const { created, version } = this.#newest.get(key) ?? { created: this.#revision + 1, version: 0 };
      return [{ key, created, version: version + 1, value, lease }];
    });
  }

  #living(isMeant: (change: Change) => boolean): readonly Change[] {
    return [...this.#newest.values()].filter(isMeant).sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** The lease whose end deletes just that, if its time may be up. */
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
    if (lease === undefined) throw new Error(`nobody asked for lease ${number}`);
    return lease;
  }
}

/** The bytes of a value: its text over and over. */
export function bytesOf({ text, bytes }: Value): Uint8Array {
  return Buffer.alloc(bytes, text);
}

/** Whether they are, without making them: what repeats is as it was a text's length before. */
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

/** As the store's file has it: of a deletion the key alone. */
function stored({ key, revision, created, version, value, lease }: Change): KeyValue {
  const name = Buffer.from(key);
  if (version === 0) return KeyValue.create({ key: name });
  const [createRevision, modRevision] = [created, revision];
  return { key: name, createRevision, modRevision, version, value: bytesOf(value), lease: BigInt(lease) };
}

// ----------------------------------------------------------------------------------------------------------------- texts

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
  const stand = `revision ${kv.modRevision}, version ${kv.version}, created ${kv.createRevision}, lease ${kv.lease}`;
  return `${nameIn(kv)} (${text}of ${kv.value.length} bytes, ${stand})`;
}

/** Of one request, for people. */
export function textOf(request: Request): string {
  if (request.kind !== "write") return `to ${request.kind} lease ${request.lease}`;
  const operations = [...request.operations, ...request.otherwise];
  const [first] = operations.map((each) =>
    each.kind === "put" ? `${each.value.text}to ${each.key}` : `a deletion from ${each.key}`,
  );
  return operations.length === 1 ? `${first}` : `${first} and ${operations.length - 1} more`;
}
