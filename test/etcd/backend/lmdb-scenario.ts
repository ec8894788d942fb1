/**
 * Runs scenarios against the LMDB backend and a Map as reference model. It is a child process, because LMDB crashes on
 * errors. It receives one scenario per message, and replies with null or an error text.
 */
import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import type { Backend, BackendView, Change } from "../../../src/etcd/backend/backend.ts";
import { openLmdbBackend } from "../../../src/etcd/backend/lmdb.ts";
import type { LogBase } from "../../../src/etcd/model.ts";
import { temporaryFolder } from "../../support/resources.ts";

/** A run of consecutive keys. `bytes` is the size of each new value; null deletes the keys. */
export interface KeyRun {
  readonly from: number;
  readonly count: number;
  readonly bytes: number | null;
}

export type Step =
  | { readonly kind: "commit"; readonly keyRuns: readonly KeyRun[] }
  /** With `isCopy`, the most recent copy is opened instead of the store. Copies are made concurrently with commits. */
  | { readonly kind: "reopen"; readonly isCopy: boolean }
  /** "view" opens a snapshot. When there are too many, the oldest is checked against its state and closed. */
  | { readonly kind: "defragment" | "copy" | "view" };

export type Scenario = readonly Step[];

interface Value {
  readonly bytes: number;
  /** The byte that the value is filled with. */
  readonly filler: number;
}

interface State {
  readonly base: LogBase | null;
  readonly values: ReadonlyMap<number, Value>;
}

const EMPTY_STATE: State = { base: null, values: new Map() };
/** Maximum number of free pages after defragmentation. */
const FREE_PAGES_MAX = 10;
const PAGE_BYTES = 4096;
const VIEWS_MAX = 2;

async function runScenario(scenario: Scenario, folder: string): Promise<void> {
  let name = "db";
  let backend = await openLmdbBackend(join(folder, name));
  let state = EMPTY_STATE;
  const states = new Map<number, State>();
  const views: { readonly view: BackendView; readonly state: State }[] = [];
  const endViews = (left: number, when: string): void => {
    for (const { view, state } of views.splice(0, views.length - left)) {
      check(view, state, `${when}, in a view`);
      view.close();
    }
  };
  let copy: { readonly name: string; readonly base: Promise<LogBase> } | null = null;
  for (const [at, step] of scenario.entries()) {
    if (step.kind === "commit") {
      const base = baseOf(at + 1);
      const values = new Map(state.values);
      const changes = step.keyRuns.flatMap((keyRun) => changesOf(keyRun, base.index % 256, values));
      state = { base, values };
      states.set(base.index, state);
      await backend.commit(changes, base).durable;
    } else if (step.kind === "reopen") {
      endViews(0, `before step ${at}`);
      await backend.close();
      if (step.isCopy && copy !== null) {
        name = copy.name;
        state = states.get((await copy.base).index) ?? assert.fail("the copy reports an unknown commit");
        copy = null;
      }
      backend = await openLmdbBackend(join(folder, name));
    } else if (step.kind === "defragment") {
      await backend.defragment();
      const free = backend.sizeBytes - backend.sizeInUseBytes;
      assert.ok(free <= FREE_PAGES_MAX * PAGE_BYTES, `step ${at}: ${free} bytes free after it`);
    } else if (step.kind === "view" && state.base !== null) {
      views.push({ view: backend.view(), state });
      endViews(Math.min(views.length, VIEWS_MAX), `after step ${at}`);
    } else if (step.kind === "copy" && state.base !== null) {
      await copy?.base;
      copy = { name: `copy-${at}`, base: backend.copyTo(`copy-${at}`) };
    }
    if (step.kind !== "copy") check(backend, state, `after step ${at}`);
  }
  endViews(0, "before the end");
  await backend.close();
  await copy?.base;
  backend = await openLmdbBackend(join(folder, name));
  check(backend, state, "after reopening");
  await backend.close();
  assert.deepEqual(
    readdirSync(folder).filter((left) => left.includes(".tmp") && !left.endsWith("-lock")),
    [],
  );
}

function changesOf({ from, count, bytes }: KeyRun, filler: number, values: Map<number, Value>): readonly Change[] {
  return Array.from({ length: count }, (_, n) => {
    if (bytes === null) values.delete(from + n);
    else values.set(from + n, { bytes, filler });
    return { bucket: "key", key: nameOf(from + n), value: bytes === null ? null : new Uint8Array(bytes).fill(filler) };
  });
}

function check(backend: Pick<Backend, "base" | "scan">, { base, values }: State, when: string): void {
  assert.deepEqual(backend.base, base, when);
  const found: number[] = [];
  let from: Uint8Array | undefined = nameOf(0);
  while (from !== undefined) {
    const last = backend.scan("key", { from }, (key, value) => {
      const number = ((key[0] as number) << 8) | (key[1] as number);
      const held = values.get(number);
      const isHeld = held !== undefined && Buffer.alloc(held.bytes, held.filler).equals(value);
      assert.ok(isHeld, `${when}: key ${number}`);
      found.push(number);
    });
    from = last === null ? undefined : Uint8Array.of(...last, 0);
  }
  assert.equal(found.length, values.size, when);
}

function nameOf(number: number): Uint8Array {
  return Uint8Array.of(number >> 8, number & 255);
}

function baseOf(index: number): LogBase {
  return { index: index as LogIndex, term: 1 as Term, configuration: { voters: [1n as MemberId], learners: [] } };
}

process.on("message", (scenario: Scenario) => {
  const folder = temporaryFolder();
  void runScenario(scenario, folder).then(
    () => end(null),
    (error: unknown) => end(error instanceof Error ? error.message : String(error)),
  );
  const end = (error: string | null): void => {
    rmSync(folder, { recursive: true });
    process.send?.({ error });
  };
});
