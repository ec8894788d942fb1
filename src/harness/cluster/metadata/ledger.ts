/**
 * Follows the harness's administrative requests, and tells which values they can have left in the cluster's metadata.
 * Each entry is a register: a value stays possible until a write that began after it ended is acknowledged.
 */

import { getOrAdd } from "../../../base/get-or-add.ts";
import { hadNoEffect } from "../../../client/errors.ts";
import type { Interceptor } from "../../../client/interceptor.ts";
import { type GrpcError, StatusCode } from "../../../grpc/status.ts";
import { Cluster } from "../../../proto/gen/rpc.ts";
import { classifyError } from "../../model/etcd-errors.ts";
import { ABSENT, type Expected, type MetadataSection } from "../../model/metadata.ts";
import { CHANGES, type Change } from "./changes.ts";

/** Further entries are compared only between the members. */
const ENTRIES_MAX = 50_000;
const RESIZES: readonly string[] = [Cluster.MemberAdd.path, Cluster.MemberRemove.path];

/** The writes of one value to one entry. Times are those of `MetadataLedger.now`. */
interface Writes {
  readonly value: string;
  /** Those in flight, and those of unknown outcome, which may take effect at any later time. */
  open: number;
  /** The latest start and the latest end among the acknowledged ones; 0 if there is none. */
  start: number;
  end: number;
}

interface Register {
  readonly section: MetadataSection;
  readonly owners: readonly string[];
  readonly writes: Map<string, Writes>;
}

export class MetadataLedger {
  readonly #registers = new Map<string, Register>();
  readonly #entriesMax: number;
  #now = 0;
  #openResizes = 0;

  constructor(entriesMax: number = ENTRIES_MAX) {
    this.#entriesMax = entriesMax;
  }

  /** A client without this interceptor must keep to users and roles of its own. */
  readonly interceptor: Interceptor = async ({ method, request }, next) => {
    const changesOf = CHANGES.get(method);
    if (changesOf === undefined) return await next();
    const start = ++this.#now;
    const attempted = this.#writesFor(changesOf(request, null));
    const addOpen = (count: number): void => {
      for (const writes of attempted) writes.open += count;
      if (RESIZES.includes(method)) this.#openResizes += count;
    };
    addOpen(1);
    return await next().then(
      (response) => {
        addOpen(-1);
        this.#acknowledge(changesOf(request, response), start);
      },
      (error: GrpcError) => {
        if (isRefused(method, error)) addOpen(-1);
      },
    );
  };

  /** A logical time, which advances whenever a change starts or is acknowledged. */
  get now(): number {
    return this.#now;
  }

  /** Whether a member may have been added or removed without an acknowledgement. */
  get mayHaveResized(): boolean {
    return this.#openResizes > 0;
  }

  /** Whether any request was about this section. */
  has(section: MetadataSection): boolean {
    return [...this.#registers.values()].some((register) => register.section === section);
  }

  /** Whether a change of the entry was acknowledged after the time `since`. */
  hasChanged(entry: string, since: number): boolean {
    return this.#writesOf(entry).some(({ end }) => end > since);
  }

  /** The entries of a section that acknowledged requests determine. */
  expected(section: MetadataSection): Map<string, Expected> {
    const expected = new Map<string, Expected>();
    for (const [entry, register] of this.#registers) {
      if (register.section !== section) continue;
      if (this.#isFull && !register.owners.every((owner) => this.#registers.has(owner))) continue;
      const all = this.#writesOf(entry);
      const lastStart = Math.max(...all.map(({ start }) => start));
      if (lastStart === 0) continue;
      const possible = all.filter(({ open, end }) => open > 0 || end > lastStart);
      expected.set(entry, { values: [...new Set(possible.map(({ value }) => value))] });
    }
    return expected;
  }

  get #isFull(): boolean {
    return this.#registers.size >= this.#entriesMax;
  }

  #acknowledge(changes: readonly Change[], start: number): void {
    const end = ++this.#now;
    for (const writes of this.#writesFor(changes)) {
      writes.start = Math.max(writes.start, start);
      writes.end = end;
    }
  }

  /** The entry's own writes, and the deletions of its owners. */
  #writesOf(entry: string): readonly Writes[] {
    const register = this.#registers.get(entry);
    if (register === undefined) return [];
    const deletions = register.owners.flatMap((owner) => this.#registers.get(owner)?.writes.get(ABSENT) ?? []);
    return [...register.writes.values(), ...deletions];
  }

  #writesFor(changes: readonly Change[]): readonly Writes[] {
    return changes.flatMap(({ section, entry, value, owners = [] }) => {
      if (this.#isFull && !this.#registers.has(entry)) return [];
      const { writes } = getOrAdd(this.#registers, entry, (): Register => ({ section, owners, writes: new Map() }));
      return getOrAdd(writes, value, () => ({ value, open: 0, start: 0, end: 0 }));
    });
  }
}

function isRefused(method: string, error: GrpcError): boolean {
  if (hadNoEffect(error)) return true;
  const errorClass = classifyError(error.message);
  // A follower forwards a promotion again if it gets no response, so it can be refused because it has succeeded.
  if (method === Cluster.MemberPromote.path) return errorClass === "learner-not-ready";
  const { code } = error;
  return code === StatusCode.FAILED_PRECONDITION || code === StatusCode.NOT_FOUND || errorClass === "unhealthy-cluster";
}
