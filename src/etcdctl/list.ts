/** Reads the value of a flag that takes a list as Go's etcdctl does: as the first record of a CSV text. */
import { CommandError, ExitCode } from "./errors.ts";
import { goQuoted } from "./quote.ts";
import { encodeLosslessly } from "./raw-bytes.ts";

/** Either a quoted field with its closing quote, if it has one, or a plain field. */
const FIELD = /"((?:[^"]+|"")*)("?)|[^",\n]*/y;
const BARE_QUOTE = 'bare " in non-quoted-field';
const UNPAIRED_QUOTE = 'extraneous or missing " in quoted-field';

/** `flag` is the long name with its dashes. Throws CommandError, with the text of Go's error. */
export function parseList(value: string, flag: string): readonly string[] {
  if (value === "") return [];
  const invalid = (why: string): CommandError =>
    new CommandError(ExitCode.ERROR, `invalid argument ${goQuoted(value)} for "${flag}" flag: ${why}`);
  const text = value.replace(/\r(\n|$)/g, "$1");
  const start = text.search(/[^\n]/);
  if (start < 0) throw invalid("EOF");
  const fields: string[] = [];
  for (let at = start; ; at++) {
    FIELD.lastIndex = at;
    const [field, quoted, closing] = FIELD.exec(text) as RegExpExecArray;
    at += field.length;
    if (closing === "") throw invalid(`${placeOf(text, start, at)}: ${UNPAIRED_QUOTE}`);
    fields.push(quoted?.replaceAll('""', '"') ?? field);
    if (at === text.length || text[at] === "\n") return fields;
    if (text[at] === ",") continue;
    const [wrong, why] = quoted === undefined ? [at, BARE_QUOTE] : [at - 1, UNPAIRED_QUOTE];
    throw invalid(`${placeOf(text, start, wrong)}: ${why}`);
  }
}

/** Names the index `at` in a record that begins at `start`. Go counts columns in bytes. */
function placeOf(text: string, start: number, at: number): string {
  // The end of the text belongs to its last line, even after a newline.
  const lines = text.slice(0, at).split(at === text.length ? /\n(?!$)/ : "\n");
  const place = `parse error on line ${lines.length}, column ${encodeLosslessly(lines.at(-1) as string).length + 1}`;
  // Only newlines precede the record.
  return lines.length === start + 1 ? place : `record on line ${start + 1}; ${place}`;
}
