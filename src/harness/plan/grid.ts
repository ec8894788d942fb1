/** The grid of `--vary`: the values of each varied setting, and their combinations. */
import { isDeepStrictEqual } from "node:util";
import { isSeq, parseDocument } from "yaml";
import type { Cell } from "../model/capacity.ts";
import { isExternal, type Plan } from "../model/plan.ts";
import { PlanError } from "./error.ts";
import { splitSetting } from "./settings.ts";

/** The values of each varied setting, in the order of the command line. A string is YAML, as for `--set`. */
export type Varied = Readonly<Record<string, readonly Cell[string][]>>;

/** The limit on combinations, each of which takes several runs. */
export const CELLS_MAX = 64;

/**
 * Adds `PATH=A,B,...` to the varied settings. The values are the items of a YAML list, so a comma within braces or
 * quotes separates nothing. Returns an error message if the text is invalid.
 */
export function addVaried(before: Varied, text: string): Varied | string {
  const { path, value } = splitSetting(text) ?? {};
  if (path === undefined) return "expected PATH=A,B,..., such as members=3,5";
  if (Object.hasOwn(before, path)) return `${path} is already varied`;
  if (path === "seed") return "every round has a new seed; use --repeat";
  const list = `[${value}]`;
  const { contents, errors } = parseDocument(list);
  if (errors.length > 0 || !isSeq(contents) || contents.items.length === 0)
    return `expected values of ${path} with commas between them`;
  const words = contents.items.map(({ range }) => list.slice(range[0], range[1]));
  const values = [...new Set(words)].map((word) => (/^(0|[1-9]\d{0,14})$/.test(word) ? Number(word) : word));
  return { ...before, [path]: values };
}

export function cellCount(varied: Varied): number {
  return Object.values(varied).reduce((product, values) => product * values.length, 1);
}

/** Every combination of values. With nothing varied, that is one empty cell. */
export function cellsOf(varied: Varied): readonly Cell[] {
  return Object.entries(varied).reduce<readonly Cell[]>(
    (cells, [name, values]) => cells.flatMap((cell) => values.map((value) => ({ ...cell, [name]: value }))),
    [{}],
  );
}

/** The cell as values of `--set`. */
export function settingsOfCell(cell: Cell): readonly string[] {
  return Object.entries(cell).map(([path, value]) => `${path}=${value}`);
}

/**
 * Calls `load` with the settings of each combination, and returns all plans that it gives. Rejects with `PlanError` if
 * there are too many combinations, or if two have the same plan: their results would suggest that the setting does not
 * matter, although it was never applied.
 */
export async function loadGrid<Loaded extends { readonly plan: Plan }>(
  varied: Varied,
  load: (settings: readonly string[]) => Promise<readonly Loaded[]>,
): Promise<readonly (Loaded & { readonly cell: Cell })[]> {
  if (cellCount(varied) > CELLS_MAX)
    throw new PlanError(`--vary makes ${cellCount(varied)} combinations; at most ${CELLS_MAX} are allowed`);
  const all: (Loaded & { readonly cell: Cell })[] = [];
  for (const cell of cellsOf(varied)) {
    const loaded = await load(settingsOfCell(cell));
    const same = all.find((one) => loaded.some(({ plan }) => isDeepStrictEqual(effectOf(one.plan), effectOf(plan))));
    if (same !== undefined) {
      const [a, b] = [same.cell, cell].map((one) => settingsOfCell(one).join(" "));
      const cause =
        isExternal(same.plan.target) && isOfLaunch(same.cell, cell)
          ? "cannot differ on a cluster that is already running; vary the load, or let faultline launch the cluster"
          : "give the same plan; does another option override the setting?";
      throw new PlanError(`--vary: ${a} and ${b} ${cause}`);
    }
    all.push(...loaded.map((one) => ({ ...one, cell })));
  }
  return all;
}

/** The keys of a plan that apply only to members that faultline launches. */
const LAUNCH_KEYS: readonly string[] = [
  "members",
  "flags",
  "env",
  "resources",
  "logLevel",
  "peerTls",
  "clientTls",
  "runtime",
  "proxy",
] satisfies readonly (keyof Plan)[];

/** The part of a plan that can make its runs differ from those of another combination. */
function effectOf(plan: Plan): Readonly<Record<string, unknown>> {
  const ignored = ["seed", ...(isExternal(plan.target) ? LAUNCH_KEYS : [])];
  return Object.fromEntries(Object.entries(plan).filter(([key]) => !ignored.includes(key)));
}

/** Whether two combinations differ in a setting of the members' launch. */
function isOfLaunch(a: Cell, b: Cell): boolean {
  return Object.keys(a).some(
    (path) => a[path] !== b[path] && LAUNCH_KEYS.some((key) => `${path}.`.startsWith(`${key}.`)),
  );
}
