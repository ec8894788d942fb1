/** Draws mutations from a seed, and reads their labels. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../../src/base/prng.ts";
import { buildMutant, canStart } from "./mutant-build.ts";
import { type Mutation, placeOf } from "./mutation.ts";
import type { ServerSource } from "./server-source.ts";
import { mutationsOf } from "./syntax.ts";
import type { WorkFolder } from "./work-folder.ts";

const LABELS = ["observable", "unobservable", "cannot-start"] as const;
const CONTEXT_LINES = 20;

export interface Drawn extends Mutation {
  /** The position in the seed's sequence. The gaps are the mutations that do not compile. */
  readonly id: number;
  /** Null until it is filled in. The draw itself sets only `cannot-start`. */
  readonly label: (typeof LABELS)[number] | null;
  readonly reason: string;
}

export interface Draw {
  readonly commit: string;
  readonly seed: number;
  /** The number of possible mutations, including those that do not compile. */
  readonly candidates: number;
  readonly mutations: readonly Drawn[];
}

/** A uniformly random order. Skipping the items that do not compile leaves it uniform among the others. */
export function shuffled<Item>(items: readonly Item[], seed: number): readonly Item[] {
  const [order, prng] = [[...items], new Prng(seed)];
  for (let i = 0; i < order.length; i++) {
    const other = i + prng.below(order.length - i);
    [order[i], order[other]] = [order[other], order[i]];
  }
  return order;
}

export function drawFile(seed: number): string {
  return `seed-${seed}/draw.json`;
}

export function contextFile(seed: number): string {
  return `seed-${seed}/context.md`;
}

/** Extends the seed's stored draw to `count` mutations, and yields each new one. Existing labels are kept. */
export async function* extendDraw(
  work: WorkFolder,
  source: ServerSource,
  { commit, seed, count }: Pick<Draw, "commit" | "seed"> & { readonly count: number },
  signal: AbortSignal,
): AsyncGenerator<Drawn> {
  const order = shuffled(source.collect(mutationsOf), seed);
  const mutations = [...(work.read<Draw>(drawFile(seed))?.mutations ?? [])];
  for (let id = (mutations.at(-1)?.id ?? 0) + 1; id <= order.length && mutations.length < count; id++) {
    const mutation = order[id - 1];
    if (!source.compiles(mutation)) continue;
    await buildMutant(work, [mutation], signal);
    const starts = await canStart(work.mutant);
    signal.throwIfAborted();
    if (!starts && !(await canStart(work.plain))) throw new Error("the server does not start without a mutation");
    const drawn: Drawn = starts
      ? { id, ...mutation, label: null, reason: "" }
      : { id, ...mutation, label: "cannot-start", reason: "A single new member does not become healthy." };
    mutations.push(drawn);
    work.write(drawFile(seed), { commit, seed, candidates: order.length, mutations });
    writeFileSync(join(work.path, contextFile(seed)), mutations.map((each) => inContext(work, each)).join("\n"));
    yield drawn;
  }
}

/** It says nothing of the reach, which must not influence a label. */
function inContext(work: WorkFolder, mutation: Drawn): string {
  const { id, file, line, before, after } = mutation;
  const lines = readFileSync(join(work.plain, file), "utf8").split("\n");
  const diff = lines
    .map((text, index) => (index === line - 1 ? `-${before}\n+${after}` : ` ${text}`))
    .slice(Math.max(0, line - 1 - CONTEXT_LINES), line + CONTEXT_LINES);
  return [`## ${id}: ${placeOf(mutation)}`, "", "```diff", ...diff, "```", ""].join("\n");
}

/** The seed's mutations. From the first call on their labels are fixed, so that no result can influence them. */
export function labelledMutations(work: Pick<WorkFolder, "read" | "write">, seed: number): readonly Drawn[] {
  const draw = work.read<Draw>(drawFile(seed));
  if (draw === null) throw new Error(`seed ${seed} has no draw: run the step draw first`);
  const fixedFile = `seed-${seed}/fixed-labels.json`;
  const fixed = work.read<Record<number, string>>(fixedFile) ?? {};
  const removed = Object.keys(fixed).find((id) => !draw.mutations.some((mutation) => String(mutation.id) === id));
  if (removed !== undefined)
    throw new Error(`${drawFile(seed)}: mutation ${removed} was removed after the suites first ran`);
  for (const { id, label, reason } of draw.mutations) {
    if (!LABELS.some((valid) => valid === label) || !reason)
      throw new Error(`${drawFile(seed)}: mutation ${id} needs a label (observable or unobservable) and a reason`);
    if ((fixed[id] ?? label) !== label)
      throw new Error(`${drawFile(seed)}: mutation ${id} was ${fixed[id]} when the suites first ran`);
  }
  work.write(fixedFile, { ...fixed, ...Object.fromEntries(draw.mutations.map(({ id, label }) => [id, label])) });
  return draw.mutations;
}
