/**
 * Tells cheaply which parts of a value some output may quote, however the output has escaped or cut that value. Every
 * spelling but base64 keeps a value's runs of letters, digits, hyphens and underscores, and no piece of a value ends
 * inside such a run. So a run that the output lacks rules out every piece that has it.
 */
import { CUT_TEXT_MIN_LENGTH } from "./matcher.ts";
import { WORD_MIN_LENGTH } from "./spans.ts";

const SLOTS = 2 ** 24;
/** Matches a run, or else an escape in a URL, which a program may print decoded. */
const RUN = new RegExp(`%[\\da-f]{2}|[\\w-]{${WORD_MIN_LENGTH},}`, "gi");
const BASE64 = /[A-Za-z\d+/]{6,}/g;
/** Matches the sign that a text was cut. */
const ELLIPSIS = /…|\.\./g;
/** Stands for each end of a run that the output lacks. The text of a file cannot contain it. */
const ABSENT = "\0";
const PART = /\0?[^\0]+\0?/g;

/** The bits of a slot: where the output has a fragment with that hash. */
const ANYWHERE = 1;
const AT_CUT = 2;

export class Fragments {
  readonly #slots = new Uint8Array(SLOTS);

  constructor(outputs: readonly string[]) {
    for (const output of outputs) {
      this.#mark(output, 0, output.length, ANYWHERE);
      const cuts = new Set(output.matchAll(ELLIPSIS).map(({ index }) => index));
      if (output.length >= CUT_TEXT_MIN_LENGTH) cuts.add(0).add(output.length);
      for (const cut of cuts) this.#mark(output, cut - WORD_MIN_LENGTH, cut + WORD_MIN_LENGTH, AT_CUT);
      for (const { index, 0: encoded } of output.matchAll(BASE64)) {
        const bit = cuts.has(index) || cuts.has(index + encoded.length) ? AT_CUT : ANYWHERE;
        // A value in base64 may follow other letters, so it may start at any of four offsets.
        for (let offset = 0; offset < 4; offset++) {
          const decoded = Buffer.from(encoded.slice(offset), "base64").toString("latin1");
          this.#mark(decoded, 0, decoded.length, bit);
        }
      }
    }
  }

  /**
   * The parts of `value` between the runs that the output lacks, each with a mark in place of those runs. Null if the
   * output may have all of the value.
   */
  partsOf(value: string): readonly string[] | null {
    const marked = value.replace(RUN, (run) => (this.#mayHave(run) ? run : ABSENT.repeat(2)));
    return marked === value ? null : (marked.match(PART) ?? []);
  }

  #mayHave(run: string): boolean {
    let isWhole = true;
    for (let start = 0; start + WORD_MIN_LENGTH <= run.length; start++) {
      const bits = this.#slots[slotOf(run, start)] as number;
      if (bits & AT_CUT) return true;
      isWhole &&= bits !== 0;
    }
    return isWhole;
  }

  #mark(text: string, from: number, to: number, bit: number): void {
    const last = Math.min(to, text.length) - WORD_MIN_LENGTH;
    for (let start = Math.max(from, 0); start <= last; start++) (this.#slots[slotOf(text, start)] as number) |= bit;
  }
}

/** A hash of the `WORD_MIN_LENGTH` characters at `start`. */
function slotOf(text: string, start: number): number {
  let hash = 0;
  for (let i = start; i < start + WORD_MIN_LENGTH; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x9e3779b1);
  return (hash >>> 8) & (SLOTS - 1);
}
