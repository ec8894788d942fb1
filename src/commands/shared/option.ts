/**
 * Declares a command's options and arguments. The key of a declaration names both the value and the flag: `maxRate` is
 * `--max-rate`.
 */

type Parser<Value> = (text: string, before?: Value) => Value;

interface Syntax {
  readonly help: string;
  /** How the help shows the value, such as "<n>". A switch has none. */
  readonly placeholder?: string;
  /** Throws commander's `InvalidArgumentError`. Default: the text itself is the value. */
  readonly parse?: ((text: string, before: never) => unknown) | undefined;
  readonly choices?: readonly string[];
  readonly isPositional?: true;
  readonly isRepeatable?: true;
  readonly isRequired?: true;
  readonly defaultText?: string;
  /** The error for an argument that the command cannot do without, if it has more to say than the parser. */
  readonly whenMissing?: () => string;
  /** The title of the option's section in the help. */
  readonly heading?: string;
  /** Another name, which the help shows first and repeat commands use. */
  readonly alias?: string;
  /** Repeat commands state the option even if it has its default value. */
  readonly isPinned?: true;
  /** What repeat commands may show of the given text; null leaves the option out. */
  readonly repeatAs?: (text: string) => string | null;
}

/** An option or an argument. `Value` includes undefined if it may be absent. */
export class Option<Value> {
  /** Only carries the type. */
  declare readonly value: Value;
  readonly syntax: Syntax;

  constructor(syntax: Syntax) {
    this.syntax = syntax;
  }

  /** `text` is parsed like a value on the command line. */
  default(text: string): Option<NonNullable<Value>> {
    return new Option({ ...this.syntax, defaultText: text });
  }

  required(): Option<NonNullable<Value>> {
    return new Option({ ...this.syntax, isRequired: true });
  }

  with(more: Pick<Syntax, "heading" | "alias" | "isPinned" | "repeatAs" | "whenMissing">): Option<Value> {
    return new Option({ ...this.syntax, ...more });
  }

  /** For an option that does not affect the result, such as where it is published. */
  notRepeated(): Option<Value> {
    return this.with({ repeatAs: () => null });
  }
}

export type Declarations = Readonly<Record<string, Option<unknown>>>;

/** The parsed values of the declarations `All`. */
export type Values<All extends Declarations> = {
  readonly [Key in keyof All as undefined extends All[Key]["value"] ? never : Key]: All[Key]["value"];
} & {
  readonly [Key in keyof All as undefined extends All[Key]["value"] ? Key : never]?: NonNullable<All[Key]["value"]>;
};

/** The declarations that give the values `Parsed`. An exported group needs this, because its type must be explicit. */
export type Declared<Parsed> = { readonly [Key in keyof Required<Parsed>]: Option<Parsed[Key]> };

/** An option without a value. */
export function toggle(help: string): Option<true | undefined> {
  return new Option({ help });
}

/** An option with a value. If it is given twice, the last one counts. */
export function option<Value = string>(
  placeholder: string,
  help: string,
  parse?: (text: string) => Value,
): Option<NoInfer<Value> | undefined> {
  return new Option({ placeholder, help, parse });
}

export function choice<const Value extends string>(
  placeholder: string,
  help: string,
  choices: readonly Value[],
): Option<Value | undefined> {
  return new Option({ placeholder, help, choices });
}

/** An option that may be given several times. `add` combines each text with the value so far; by default, in a list. */
export function repeatable<Value = readonly string[]>(
  placeholder: string,
  help: string,
  add?: Parser<Value>,
): Option<NoInfer<Value> | undefined> {
  const append: Parser<readonly string[]> = (text, before = []) => [...before, text];
  return new Option({ placeholder, help, parse: add ?? append, isRepeatable: true });
}

/** A positional argument: "<required>", "[optional]", "<several...>" or "[any...]". */
export function argument<Usage extends string>(
  placeholder: Usage,
  help: string,
): Option<
  Usage extends `${string}...${string}` ? readonly string[] : Usage extends `<${string}` ? string : string | undefined
> {
  return new Option({ placeholder, help, isPositional: true });
}

/** Puts options into one section of the help. */
export function section<All extends Declarations>(heading: string, all: All): All {
  return Object.fromEntries(Object.entries(all).map(([key, one]) => [key, one.with({ heading })])) as All;
}

export function flagOf(key: string): string {
  return `--${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** The flag of the first of the options `among` that has a value. */
export function firstGiven(among: Declarations, values: object): string | undefined {
  const key = Object.keys(among).find((one) => Reflect.get(values, one) !== undefined);
  return key === undefined ? undefined : flagOf(key);
}
