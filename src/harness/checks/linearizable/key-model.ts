/**
 * The sequential model of one etcd key, for the linearizability search.
 *
 * Every write whose revision is known, from its acknowledgement or from a read, is a link in one chain in revision
 * order; no linearization can apply them in another order. The search only has to place the "hidden" writes, which have
 * an unknown outcome and were never read but show in versions, absences and create revisions, and to fit everything
 * into real time.
 */
import { unreachable } from "../../../base/assert.ts";
import type { ObservedKeyValue, OperationRecord } from "../../model/history.ts";
import { changesStore, type KeyRecords } from "./key-records.ts";
import type { KnownOperation, Model, SearchHistory, UncertainClass } from "./wgl.ts";

/** A write with a known revision: one link in the key's chain of writes, which is ordered by revision. */
interface Link {
  readonly revision: number;
  readonly kind: "put" | "delete";
  /** Null if the put is known only from the create revision of a later version. */
  readonly value: string | null;
  /** Whether the write deleted the key before putting it. */
  recreates: boolean;
  /** The metadata that reads returned for this write; null if it was never read. */
  readonly observed: { readonly createRevision: number; readonly version: number } | null;
  /** End time of the first read that observed this write; Infinity if there is none. */
  readonly observedByNs: number;
  /** True if the write is a specific operation; false if it is any one of several with unknown outcome. */
  owned: boolean;
}

export interface KeyState {
  /** Index of the last applied write in the key's chain of writes with known revisions; -1 before the first. */
  readonly rank: number;
  readonly top: "absent" | "put" | "hidden";
  /** The key's create revision: 0 if the key is absent, -1 if an unobserved put of unknown outcome created it. */
  readonly createRevision: number;
  readonly version: number;
  /** Number of unobserved writes of unknown outcome that were applied since the last write with a known revision. */
  readonly hidden: number;
}

export type KeyInput =
  | { readonly kind: "read"; readonly revision: number; readonly kv: ObservedKeyValue | null }
  | { readonly kind: "link"; readonly rank: number }
  /**
   * A put of unknown outcome takes the next known revision, provided that no specific operation owns that revision and
   * its value is the same or unknown.
   */
  | { readonly kind: "unowned-link"; readonly value: string | null; readonly recreates: boolean }
  | { readonly kind: "hidden-put"; readonly recreates: boolean }
  | { readonly kind: "hidden-delete" };

export interface KeyProblem {
  readonly model: Model<KeyState, KeyInput>;
  readonly history: SearchHistory<KeyInput>;
}

/**
 * Counts the revisions strictly between two revisions that no known write accounts for. Each unobserved write of
 * unknown outcome needs one.
 */
export type FreeRevisions = (above: number, below: number) => number;

/** Builds the model and the search input for one key. `initialRevision` is the store's before the first operation. */
export function keyProblem(records: KeyRecords, initialRevision: number, freeRevisions: FreeRevisions): KeyProblem {
  const chain = chainOf(records, initialRevision);
  const ranks = new Map(chain.map((link, rank) => [link.revision, rank]));
  const known: KnownOperation<KeyInput>[] = records.completed.map(({ operation, response, isOwner }) => {
    const { id, startNs: start, endNs: end } = operation;
    if (changesStore(response)) {
      // A duplicate revision, or one from before the run, is not in the chain. NaN makes the write illegal in every
      // state.
      const rank = isOwner ? ranks.get(response.revision) : NaN;
      return { id, start, end, input: { kind: "link", rank: rank ?? NaN } };
    }
    const kv = response.kind === "get" ? response.kv : null;
    return { id, start, end, input: { kind: "read", revision: response.revision, kv } };
  });
  const uncertain = assignUnknown(records, chain, known);
  return { model: keyModel(chain, initialRevision, freeRevisions), history: { known, uncertain } };
}

function chainOf({ completed, writes }: KeyRecords, initialRevision: number): Link[] {
  const links = new Map<number, { -readonly [Field in keyof Link]: Link[Field] }>();
  for (const { revision, kind, value, recreates } of writes) {
    if (revision <= initialRevision) continue;
    links.set(revision, { revision, kind, value, recreates, observed: null, observedByNs: Infinity, owned: true });
  }
  for (const { operation, response } of completed) {
    if (response.kind !== "get" || response.kv === null) continue;
    const { createRevision, modRevision, version, value } = response.kv;
    for (const revision of createRevision === modRevision ? [modRevision] : [modRevision, createRevision]) {
      if (revision <= initialRevision) continue;
      const link = links.get(revision) ?? {
        revision,
        kind: "put",
        value: null,
        recreates: false,
        observed: null,
        observedByNs: Infinity,
        owned: false,
      };
      links.set(revision, link);
      link.observedByNs = Math.min(link.observedByNs, operation.endNs);
      if (revision !== modRevision) continue;
      link.value ??= value;
      link.observed ??= { createRevision, version };
    }
  }
  return [...links.values()].sort((a, b) => a.revision - b.revision);
}

/**
 * Assigns each write of unknown outcome its possible effects. A put with a unique value that a read observed is exactly
 * that link and precedes the end of that read, so it is added to `known`. The others form uncertain classes.
 */
function assignUnknown(
  { unknownPuts, unknownDeletes }: KeyRecords,
  chain: readonly Link[],
  known: KnownOperation<KeyInput>[],
): UncertainClass<KeyInput>[] {
  const unowned = new Map<string | null, number[]>();
  for (const [rank, link] of chain.entries()) {
    if (!link.owned) unowned.set(link.value, [...(unowned.get(link.value) ?? []), rank]);
  }
  const anonymousLinks = unowned.has(null);
  const unseen: OperationRecord[] = [];
  const classes = (puts: readonly OperationRecord[], effectsOf: (recreates: boolean) => KeyInput[]): void => {
    for (const recreates of [false, true]) {
      const alike = puts.filter((put) => recreatesKey(put) === recreates);
      if (alike.length > 0) uncertain.push(classOf(alike, effectsOf(recreates)));
    }
  };
  const uncertain: UncertainClass<KeyInput>[] = [];
  for (const [value, puts] of byValue(unknownPuts)) {
    const ranks = unowned.get(value) ?? [];
    const [put, rank] = [puts[0] as OperationRecord, ranks[0]];
    if (rank === undefined) {
      unseen.push(...puts);
    } else if (puts.length === 1 && ranks.length === 1) {
      const link = chain[rank] as Link;
      link.owned = true;
      link.recreates = recreatesKey(put);
      const end = Math.max(put.startNs, link.observedByNs);
      known.push({ id: put.id, start: put.startNs, end, input: { kind: "link", rank } });
    } else {
      classes(puts, (recreates) => [
        { kind: "unowned-link", value, recreates },
        ...(puts.length > ranks.length ? [{ kind: "hidden-put", recreates } as const] : []),
      ]);
    }
  }
  if (unseen.length > 0) {
    unseen.sort((a, b) => a.startNs - b.startNs);
    classes(unseen, (recreates) => [
      ...(anonymousLinks ? [{ kind: "unowned-link", value: null, recreates } as const] : []),
      { kind: "hidden-put", recreates },
    ]);
  }
  if (unknownDeletes.length > 0) uncertain.push(classOf(unknownDeletes, [{ kind: "hidden-delete" }]));
  return uncertain;
}

function byValue(puts: readonly OperationRecord[]): Map<string, OperationRecord[]> {
  const groups = new Map<string, OperationRecord[]>();
  for (const put of puts) {
    const value = put.request.kind === "put" ? put.request.value : "";
    const group = groups.get(value);
    if (group === undefined) groups.set(value, [put]);
    else group.push(put);
  }
  return groups;
}

function recreatesKey({ request }: OperationRecord): boolean {
  return request.kind === "put" && request.form === "rewrite";
}

function classOf(operations: readonly OperationRecord[], effects: readonly KeyInput[]): UncertainClass<KeyInput> {
  return {
    starts: operations.map((operation) => operation.startNs),
    ids: operations.map((operation) => operation.id),
    effects,
  };
}

function keyModel(
  chain: readonly Link[],
  initialRevision: number,
  freeRevisions: FreeRevisions,
): Model<KeyState, KeyInput> {
  const revisionOf = (rank: number): number => chain[rank]?.revision ?? (rank < 0 ? initialRevision : Infinity);

  const read = (state: KeyState, revision: number, kv: ObservedKeyValue | null): boolean => {
    if (revision < revisionOf(state.rank) || revision >= revisionOf(state.rank + 1)) return false;
    if (kv === null) return state.top === "absent";
    const link = chain[state.rank];
    if (state.top !== "put" || link === undefined) return false;
    if (kv.modRevision !== link.revision || kv.value !== link.value) return false;
    return kv.createRevision === state.createRevision && kv.version === state.version;
  };

  const apply = (state: KeyState, rank: number, recreates = chain[rank]?.recreates): KeyState | undefined => {
    const link = chain[rank];
    if (link === undefined || state.rank !== rank - 1) return undefined;
    const absent = state.top === "absent";
    if (link.kind === "delete") return absent ? undefined : { ...ABSENT, rank };
    const creates = absent || recreates === true;
    const createRevision = creates ? link.revision : state.createRevision;
    const version = creates ? 1 : state.version + 1;
    // Prune early: the read that observed this write is legal only in the state right after the write.
    const { observed } = link;
    if (observed !== null && (observed.createRevision !== createRevision || observed.version !== version))
      return undefined;
    return { rank, top: "put", createRevision, version, hidden: 0 };
  };

  const hide = (state: KeyState, kind: "hidden-put" | "hidden-delete", recreates = false): KeyState | undefined => {
    const { rank, top, hidden, version, createRevision } = state;
    if (top === "absent" && kind === "hidden-delete") return state;
    if (freeRevisions(revisionOf(rank), revisionOf(rank + 1)) <= hidden) return undefined;
    if (kind === "hidden-delete") return { ...ABSENT, rank, hidden: hidden + 1 };
    const createdHere = top === "absent" || recreates;
    return {
      rank,
      top: "hidden",
      createRevision: createdHere ? -1 : createRevision,
      version: createdHere ? 1 : version + 1,
      hidden: hidden + 1,
    };
  };

  return {
    initial: ABSENT,
    step(state: KeyState, input: KeyInput): KeyState | undefined {
      switch (input.kind) {
        case "read":
          return read(state, input.revision, input.kv) ? state : undefined;
        case "link":
          return apply(state, input.rank);
        case "unowned-link": {
          const next = chain[state.rank + 1];
          if (next === undefined || next.owned) return undefined;
          return next.value === null || next.value === input.value
            ? apply(state, state.rank + 1, input.recreates)
            : undefined;
        }
        case "hidden-put":
          return hide(state, input.kind, input.recreates);
        case "hidden-delete":
          return hide(state, input.kind);
        default:
          return unreachable(input);
      }
    },
    isPure: (input: KeyInput): boolean => input.kind === "read",
    stateKey: ({ rank, top, createRevision, version, hidden }: KeyState): string =>
      `${rank} ${top} ${createRevision} ${version} ${hidden}`,
    inputKey: (input: KeyInput): string => inputKey(input),
  };
}

const ABSENT: KeyState = { rank: -1, top: "absent", createRevision: 0, version: 0, hidden: 0 };

function inputKey(input: KeyInput): string {
  switch (input.kind) {
    case "read": {
      const { revision, kv } = input;
      return kv === null
        ? `absent ${revision}`
        : `read ${revision} ${kv.modRevision} ${kv.createRevision} ${kv.version} ${kv.value}`;
    }
    case "link":
      return `link ${input.rank}`;
    case "unowned-link":
      return `unowned${input.recreates ? " anew" : ""}${input.value === null ? "" : ` ${input.value}`}`;
    case "hidden-put":
      return input.recreates ? "hidden anew" : "hidden-put";
    default:
      return input.kind;
  }
}
