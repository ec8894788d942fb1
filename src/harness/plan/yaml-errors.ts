import { type Document, isScalar, type ParsedNode, visit, type YAMLMap } from "yaml";

/** Where something stands, and what is wrong there. */
export type Remark = readonly [offset: number, message: string];

/** Each is looked for in the whole text. */
export const ALIASES_MAX = 1000;

// What text copied from a page or typed with another program brings along, where it is no part of a value.
const ODD_SPACE = /^(?:[^#"'\n]*[:-])?[ \t]*([\u00a0\u2000-\u200b\u202f\u205f\u3000\ufeff])/m;
const TAB_INDENT = /^ *(\t)[ \t]*[^\s#]/m;
const FENCE = /^(```|~~~)/m;

/** What is no YAML: the first mistake of each line, up to where something stands that explains all further ones. */
export function syntaxMistakes(
  { errors, warnings }: Document.Parsed,
  text: string,
  lineOf: (offset: number) => number,
): readonly Remark[] {
  const mistakes = [...errors, ...warnings];
  if (mistakes.length === 0) return [];
  const reasons = strangers(text, [TAB_INDENT, FENCE, ODD_SPACE]);
  const first = Math.min(...reasons.map(([offset]) => lineOf(offset)));
  const ofLine = new Map<number, Remark>();
  for (const { code, pos, message } of mistakes) {
    const line = lineOf(pos[0]);
    if (line < first && !ofLine.has(line)) ofLine.set(line, [pos[0], plainer(code, message)]);
  }
  return [...ofLine.values(), ...reasons];
}

/** A key that begins with a no-break space is another key, and looks the same. */
export function oddSpaces(text: string): readonly Remark[] {
  return strangers(text, [ODD_SPACE]);
}

function plainer(code: string, message: string): string {
  if (code === "MULTIPLE_DOCS") return "a plan is one document, and here another one begins";
  if (code === "MULTILINE_IMPLICIT_KEY") return "no setting: write `name: value`, with a space behind the colon";
  return message.startsWith("Maximum call stack") ? "too many lists and maps in each other" : message;
}

/** The first of each kind that stands in the text. */
function strangers(text: string, kinds: readonly RegExp[]): readonly Remark[] {
  return kinds.flatMap((kind): readonly Remark[] => {
    const match = kind.exec(text);
    if (match === null) return [];
    const found = match[1] as string;
    const what = {
      "\t": "a tab, where YAML indents with spaces",
      "```": "the fence belongs to the page that this was copied from: leave it out",
      "~~~": "the fence belongs to the page that this was copied from: leave it out",
    }[found];
    const name = `U+${found.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}`;
    return [[match.index + match[0].indexOf(found), what ?? `a special space (${name}): type a plain one`]];
  });
}

/** Where YAML is good and a plan is not meant: keys that are no words or stand twice, aliases of nothing or of what they are part of. */
export function formMistakes(document: Document.Parsed): readonly Remark[] {
  const remarks: Remark[] = [];
  let aliases = 0;
  visit(document, {
    Alias(_, alias, around) {
      const at = alias.range?.[0] ?? 0;
      const meant = alias.resolve(document);
      if (meant === undefined) remarks.push([at, `no &${alias.source} stands before this`]);
      else if (around.includes(meant)) remarks.push([at, `this is part of &${alias.source}`]);
      if (++aliases <= ALIASES_MAX) return undefined;
      remarks.push([at, `more than ${ALIASES_MAX} aliases`]);
      return visit.BREAK;
    },
    Map(_, map) {
      // One by one: they may be more than a call takes arguments.
      for (const remark of keyMistakes(map as YAMLMap<ParsedNode>)) remarks.push(remark);
    },
  });
  return remarks;
}

function keyMistakes({ items }: YAMLMap<ParsedNode>): readonly Remark[] {
  const seen = new Set<unknown>();
  return items.flatMap(({ key }): readonly Remark[] => {
    if (!isScalar(key)) return [[key.range[0], "a key is a word, not a list or a map"]];
    // Two merge keys are one with a list.
    if (seen.has(key.value) && typeof key.value !== "symbol")
      return [[key.range[0], `${key.source} stands twice in the same map`]];
    seen.add(key.value);
    return [];
  });
}
