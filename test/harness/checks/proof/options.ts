/**
 * Reads the options of `npm run program -- harness/checks/proof`, which main.ts describes. A bad option ends the
 * process with 64.
 */
import { parseArgs } from "node:util";
import { MODES, type Mode } from "./modes.ts";
import { FEATURES, type Wishes } from "./shape.ts";

const FAMILY_OPTIONS = ["histories", "mutations", "sessions", "correct", "long", "mutated"] as const;
const NUMBER_OPTIONS = [...FAMILY_OPTIONS, "seed", "show", "steps"] as const;
const TEXT_OPTIONS = ["modes", "size", "with", "without", "out", "against"] as const;

export type Sizes = Partial<Record<(typeof FAMILY_OPTIONS)[number], number>>;

export interface Options {
  /** The number of cases of each family that was named. */
  readonly sizes: Sizes;
  readonly seed: number;
  readonly show: number;
  readonly steps: number | undefined;
  readonly modes: readonly Mode[];
  readonly wishes: Wishes;
  readonly out: string | undefined;
  readonly against: string | undefined;
}

export function exitWithUsage(message: string): never {
  console.error(message);
  process.exit(64);
}

export function readOptions(): Options {
  const values = readTexts();
  const number = (name: string, text = values[name]): number | undefined => {
    const least = name === "show" || name === "steps" ? 0 : 1;
    if (text === undefined) return undefined;
    if (/^\d{1,15}$/.test(text) && Number(text) >= least) return Number(text);
    return exitWithUsage(`--${name}: expected an integer of at least ${least}`);
  };
  const names = <Name extends string>(option: string, known: readonly Name[]): Name[] | undefined =>
    values[option]?.split(",").map((name) => {
      const found = known.find((one) => one === name);
      return found ?? exitWithUsage(`--${option}: ${name} is none of ${known.join(", ")}`);
    });
  const [least, most = least, ...more] = values["size"]?.split("-").map((text) => number("size", text)!) ?? [];
  if (more.length > 0 || most! < least!)
    exitWithUsage("--size: expected a number of requests, or a range such as 5-20");
  if ((values["mutated"] === undefined) !== (values["against"] === undefined))
    exitWithUsage("--mutated and --against need each other");
  return {
    sizes: Object.fromEntries(FAMILY_OPTIONS.flatMap((name) => (name in values ? [[name, number(name)]] : []))),
    seed: number("seed") ?? 1,
    show: number("show") ?? 3,
    steps: number("steps"),
    modes: names("modes", MODES) ?? MODES,
    wishes: {
      size: least === undefined ? undefined : [least, most!],
      with: names("with", FEATURES),
      without: names("without", FEATURES),
    },
    out: values["out"],
    against: values["against"],
  };
}

function readTexts(): Readonly<Record<string, string | undefined>> {
  const options = [...NUMBER_OPTIONS, ...TEXT_OPTIONS].map((name) => [name, { type: "string" }] as const);
  try {
    return parseArgs({ options: Object.fromEntries(options) }).values;
  } catch (error) {
    return exitWithUsage((error as Error).message);
  }
}
