/**
 * An edit removes parts of a seed's scenario. Shrinking produces one, and `--schedule` replays it from its text form,
 * such as "faults=2,5 heal=12000 clients=1 calm steady unwatched leaseless uncompacted unsliced modelled".
 */
import type { PlannedFault, Scenario } from "./model.ts";

export interface Edit {
  /** The numbers of the faults to keep; null keeps all. */
  readonly faults: readonly number[] | null;
  /** An earlier time at which all faults end; null keeps the scenario's time. */
  readonly healMs: number | null;
  /** A smaller number of clients; null keeps all. */
  readonly clients: number | null;
  /** No background message loss, duplication, splitting or reordering. */
  readonly calm: boolean;
  /** No clock drift. */
  readonly steady: boolean;
  /** No watchers. */
  readonly unwatched: boolean;
  /** No lease clients. */
  readonly leaseless: boolean;
  /** No store compactions and no historical reads. */
  readonly uncompacted: boolean;
  /** No tiny slices, and no clients that use key ranges. */
  readonly unsliced: boolean;
  /** The model of messages instead of the production peer transport. */
  readonly modelled: boolean;
}

export const NO_EDIT: Edit = {
  faults: null,
  healMs: null,
  clients: null,
  calm: false,
  steady: false,
  unwatched: false,
  leaseless: false,
  uncompacted: false,
  unsliced: false,
  modelled: false,
};

/** The boolean parts of an edit. */
export const EDIT_FLAGS: readonly Exclude<keyof Edit, "faults" | "healMs" | "clients">[] = [
  "calm",
  "steady",
  "unwatched",
  "leaseless",
  "uncompacted",
  "unsliced",
  "modelled",
];

export function applyEdit(scenario: Scenario, edit: Edit): Scenario {
  const healMs = Math.min(edit.healMs ?? scenario.healMs, scenario.healMs);
  const earlierMs = scenario.healMs - healMs;
  return {
    ...scenario,
    healMs,
    endMs: scenario.endMs - earlierMs,
    faults: scenario.faults
      .filter(({ number, atMs }) => (edit.faults?.includes(number) ?? true) && atMs < healMs)
      .map((fault): PlannedFault => ({ ...fault, durationMs: Math.min(fault.durationMs, healMs - fault.atMs) })),
    clockRates: edit.steady ? scenario.clockRates.map(() => 1) : scenario.clockRates,
    network: edit.calm
      ? {
          ...scenario.network,
          lateProbability: 0,
          dropProbability: 0,
          duplicateProbability: 0,
          splitProbability: 0,
          breakProbability: 0,
        }
      : scenario.network,
    load: {
      ...scenario.load,
      clients: Math.min(edit.clients ?? scenario.load.clients, scenario.load.clients),
      watchersPerMember: edit.unwatched ? 0 : scenario.load.watchersPerMember,
    },
    leases: edit.leaseless ? null : scenario.leases,
    history: edit.uncompacted ? null : scenario.history,
    slices: edit.unsliced ? null : scenario.slices,
    transport: edit.modelled ? null : scenario.transport,
  };
}

/** The text form of an edit; empty for `NO_EDIT`. */
export function formatEdit(edit: Edit): string {
  const parts: string[] = [];
  if (edit.faults !== null) parts.push(`faults=${edit.faults.join(",")}`);
  if (edit.healMs !== null) parts.push(`heal=${edit.healMs}`);
  if (edit.clients !== null) parts.push(`clients=${edit.clients}`);
  for (const word of EDIT_FLAGS) if (edit[word]) parts.push(word);
  return parts.join(" ");
}

/** Returns null if the text is malformed. */
export function parseEdit(text: string): Edit | null {
  let edit = NO_EDIT;
  for (const part of text.split(" ").filter((each) => each !== "")) {
    const [name, value = ""] = part.split("=") as [string, string?];
    const numbers = value === "" ? [] : value.split(",").map(Number);
    if (numbers.some((number) => !Number.isSafeInteger(number) || number < 0)) return null;
    if (name === "faults") edit = { ...edit, faults: numbers };
    else if (name === "heal" && numbers.length === 1) edit = { ...edit, healMs: numbers[0] as number };
    else if (name === "clients" && numbers.length === 1) edit = { ...edit, clients: numbers[0] as number };
    else if (EDIT_FLAGS.some((word) => word === part)) edit = { ...edit, [part]: true };
    else return null;
  }
  return edit;
}
