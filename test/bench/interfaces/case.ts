/** What a case of `bench/interfaces` declares, and the place in which it prepares its input. */
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { crc32 } from "node:zlib";
import { Prng } from "../../../src/base/prng.ts";
import { Cleanups } from "../../support/owner.ts";

export interface Case {
  /** "ENTRY" or "ENTRY: VARIANT". An entry is a command such as "faultline bench disk", or "library FUNCTION". */
  readonly name: string;
  /** The size of the small input, and its unit. Absent if the entry has only one input. */
  readonly small?: readonly [size: number, unit: string];
  /** The size that shows the fixed cost. Default: 1. Null for a command of many runs, which is too slow for a third. */
  readonly least?: number | null;
  /** Creates the input in `place`. It is called anew for each measurement. */
  prepare(place: Place, size: number): Call | Promise<Call>;
}

export interface Call {
  /** The arguments after the entry's own words. For the library, the text of a module. */
  readonly args: readonly (string | number)[];
  readonly nodeArgs?: readonly string[];
  readonly stdin?: string;
  /** Default: 0. */
  readonly exitCodes?: readonly number[];
  /** A program that runs until it is interrupted gets SIGINT once its output matches this, or this holds. */
  readonly until?: RegExp | (() => Promise<boolean>);
  /** Proves from the output, or from the files, that the work was done. */
  readonly proof: RegExp | ((stdout: string) => boolean | Promise<boolean>);
}

/** The working directory of one measurement, which also owns the servers that it needs. */
export class Place extends Cleanups {
  readonly folder: string;
  readonly seed: number;
  readonly #root: string;

  constructor(root: string, seed: number) {
    super();
    this.#root = root;
    this.seed = seed;
    this.folder = join(root, "work");
    mkdirSync(this.folder);
    this.after(async () => rmSync(this.folder, { recursive: true }));
  }

  /** The same numbers for every size and checkout, so that the inputs of a case differ in their size alone. */
  prng(purpose: string): Prng {
    return new Prng(this.seed + crc32(purpose));
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** Writes a text, or any other value as JSON, which is also YAML. Returns `name`. */
  write(name: string, content: unknown): string {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(name), typeof content === "string" ? content : JSON.stringify(content));
    return name;
  }

  /** Copies an expensive input here, as `name`. `create` writes it only once for all measurements. Returns `name`. */
  async copy(name: string, create: (path: string) => Promise<void> | void): Promise<string> {
    const original = join(this.#root, name);
    if (!existsSync(original)) {
      await create(this.path(name));
      renameSync(this.path(name), original);
    }
    cpSync(original, this.path(name), { recursive: true });
    return name;
  }
}

export function entryOf({ name }: Case): string {
  return name.replace(/:.*/, "");
}

export function times<Item>(length: number, item: (index: number) => Item): Item[] {
  return Array.from({ length }, (_, index) => item(index));
}

/** An integer from `min` to `max`, inclusive. */
export function between(prng: Prng, min: number, max: number): number {
  return min + prng.below(max - min + 1);
}

export function word(prng: Prng, length: number): string {
  return times(length, () => String.fromCharCode(97 + prng.below(26))).join("");
}

export function countOf(text: string, part: string): number {
  let count = 0;
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + part.length)) count++;
  return count;
}
