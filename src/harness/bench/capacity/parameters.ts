/** The names that `bench capacity --vary` takes besides the paths of settings. */
import type { Cell } from "../../model/capacity.ts";
import {
  OPERATION_CLASSES,
  OPERATIONS,
  type OperationClass,
  type ReadMode,
  readClass,
} from "../../model/operations.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import { addVaried, type Varied } from "../../plan/grid.ts";
import { CONNECTIONS_MAX, VALUE_MAX_BYTES, VALUE_MIN_BYTES } from "../../plan/schema.ts";
import { READ_MODES } from "../read-modes/options.ts";

type Value = Cell[string];
type Mix = Phase["mix"];

/** A plan and the phase of it that is searched. */
export interface Load {
  readonly plan: Plan;
  readonly phase: Phase;
}

interface Parameter {
  readonly name: string;
  readonly defaults: readonly Value[];
  /** The lowest and highest integer. If absent, only the defaults are valid. */
  readonly range?: readonly [number, number];
  apply(load: Load, value: Value): Load;
}

/** In the order in which they are applied: `read-mode` also covers the reads that `read-share` adds. */
const PARAMETERS: readonly Parameter[] = [
  {
    name: "value-bytes",
    defaults: [64, 1024, 16_384],
    range: [VALUE_MIN_BYTES, VALUE_MAX_BYTES],
    apply: ({ plan, phase }, bytes) => ({
      phase,
      plan: { ...plan, keys: { ...plan.keys, valueBytes: Number(bytes) } },
    }),
  },
  {
    name: "clients",
    defaults: [1, 10, 100],
    range: [1, CONNECTIONS_MAX],
    apply: ({ plan, phase }, clients) => ({
      phase,
      plan: { ...plan, clients: { ...plan.clients, connectionsPerMember: Number(clients) } },
    }),
  },
  {
    name: "read-share",
    defaults: [10, 50, 90],
    range: [0, 100],
    apply: ({ plan, phase }, percent) => ({
      plan,
      phase: { ...phase, mix: withReadShare(phase.mix, Number(percent)) },
    }),
  },
  {
    name: "read-mode",
    defaults: READ_MODES,
    apply: ({ plan, phase }, mode) => ({ plan, phase: { ...phase, mix: inReadMode(phase.mix, mode as ReadMode) } }),
  },
];

export const PARAMETER_NAMES: readonly string[] = PARAMETERS.map(({ name }) => name);

/** Adds `NAME`, `NAME=A,B,...` or `PATH=A,B,...` to the grid. Returns an error message if the text is invalid. */
export function addParameter(before: Varied, text: string): Varied | string {
  const [, name = "", list] = /^([^=]*)(?:=(.*))?$/s.exec(text) ?? [];
  const parameter = PARAMETERS.find((one) => one.name === name);
  if (parameter === undefined)
    return list === undefined
      ? `expected PATH=A,B,..., or one of ${PARAMETER_NAMES.join(", ")}`
      : addVaried(before, text);
  if (name in before) return `${name} is already varied`;
  const { defaults, range } = parameter;
  const words = list?.split(",").map((word) => word.trim());
  if (words === undefined) return { ...before, [name]: defaults };
  if (range === undefined)
    return words.every((word) => defaults.includes(word))
      ? { ...before, [name]: [...new Set(words)] }
      : `${name} must be ${defaults.join(" or ")}`;
  const numbers = words.map((word) => (/^\d+$/.test(word) ? Number(word) : Number.NaN));
  if (!numbers.every((number) => number >= range[0] && number <= range[1]))
    return `each value of ${name} must be an integer from ${range[0]} to ${range[1]}`;
  return { ...before, [name]: [...new Set(numbers)].sort((a, b) => a - b) };
}

/** The varied settings of the plan, without the named parameters. */
export function variedPaths(varied: Varied): Varied {
  return Object.fromEntries(Object.entries(varied).filter(([name]) => !PARAMETER_NAMES.includes(name)));
}

export function withCell(load: Load, cell: Cell): Load {
  return PARAMETERS.reduce(
    (result, { name, apply }) => (name in cell ? apply(result, cell[name] as Value) : result),
    load,
  );
}

/** Gives all gets and all ranges of a mix one mode. */
function inReadMode(mix: Mix, mode: ReadMode): Mix {
  const result: Partial<Record<OperationClass, number>> = {};
  for (const [name, weight] of Object.entries(mix) as [OperationClass, number][]) {
    const { read } = OPERATIONS[name];
    const becomes = read === null ? name : readClass(read, mode);
    result[becomes] = (result[becomes] ?? 0) + weight;
  }
  return result;
}

/** Scales the reads and the writes of a mix separately. A side that the mix lacks gets linearizable gets, or puts. */
function withReadShare(mix: Mix, percent: number): Mix {
  const side = (isRead: boolean, total: number, fallback: OperationClass): (readonly [OperationClass, number])[] => {
    const own = OPERATION_CLASSES.filter((name) => (OPERATIONS[name].request === "get") === isRead && mix[name]);
    const sum = own.reduce((weights, name) => weights + (mix[name] ?? 0), 0);
    if (total === 0) return [];
    return sum === 0 ? [[fallback, total]] : own.map((name) => [name, ((mix[name] ?? 0) * total) / sum]);
  };
  return Object.fromEntries([...side(true, percent, "get-linearizable"), ...side(false, 100 - percent, "put")]);
}
