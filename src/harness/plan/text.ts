import { type Document, isAlias, isMap, isNode, isScalar, isSeq, LineCounter, parseDocument } from "yaml";
import { ALIASES_MAX, formMistakes, oddSpaces, type Remark, syntaxMistakes } from "./yaml-errors.ts";

/** Something a person wrote is wrong: what, where (file:line:column) and what to do, one line each. Exit code 64. */
export class PlanError extends Error {
  override readonly name = "PlanError";
}

export interface ValidationError {
  /** From the plan's top to the setting. */
  readonly path: readonly PropertyKey[];
  readonly message: string;
}

/** What a plan's text says, before anybody asked whether it makes a plan. */
export interface PlanText {
  readonly value: unknown;
  /** What stands there, letter by letter; undefined where there is no single value. */
  source(path: readonly PropertyKey[]): string | undefined;
  /** An error with a line for each mistake: "file:line:column path: what". */
  refusal(mistakes: readonly ValidationError[]): PlanError;
}

/** The largest plan that can be asked for, 50 phases and 100 faults, is an eighth of this. */
export const PLAN_MAX_BYTES: number = 256 * 1024;
/** More are seldom read. */
const MISTAKES_SHOWN = 20;

/**
 * Reads YAML 1.2 with merge keys, and with it JSON. `file`, and `what` the text is, are only named in errors. Throws `PlanError` where the
 * text is neither, or goes past a limit.
 */
export function readPlanText(text: string, file: string, what = "plan"): PlanText {
  const lines = new LineCounter();
  const refuse = (remarks: readonly Remark[], all: number = remarks.length): PlanError => {
    const shown = remarks.slice(0, MISTAKES_SHOWN).map(([offset, message]) => {
      const { line, col } = lines.linePos(offset);
      return `${file}:${line}:${col} ${message}`;
    });
    const hidden = all - shown.length;
    return new PlanError([...shown, ...(hidden > 0 ? [`${file}: and ${hidden} more mistakes`] : [])].join("\n"));
  };

  if (text.length > PLAN_MAX_BYTES)
    throw new PlanError(`${file}: more than ${PLAN_MAX_BYTES >> 10} KiB: not a ${what}`);
  // Keys are compared below: the library compares each with each.
  const document = parseDocument(text, { lineCounter: lines, merge: true, prettyErrors: false, uniqueKeys: false });
  const syntax = syntaxMistakes(document, text, (offset) => lines.linePos(offset).line);
  if (syntax.length > 0) throw refuse(syntax);
  if (document.contents === null) throw new PlanError(`${file}: empty, not a ${what}`);
  const form = formMistakes(document);
  if (form.length > 0) throw refuse(form);

  return {
    value: toValue(document, file),
    source: (path) => {
      const { node, whole } = findNode(document, path);
      return whole && isScalar(node) ? node.source : undefined;
    },
    refusal: (mistakes) => {
      const places = mistakes
        .slice(0, MISTAKES_SHOWN)
        .map(({ path, message }): Remark => [findNode(document, path).offset, `${path.join(".") || what}: ${message}`]);
      const hints = oddSpaces(text);
      return refuse([...hints, ...places], hints.length + mistakes.length);
    },
  };
}

function toValue(document: Document.Parsed, file: string): unknown {
  try {
    return document.toJS({ maxAliasCount: ALIASES_MAX });
  } catch (error) {
    // Of merging something else than maps, and of aliases that multiply.
    throw new PlanError(`${file}: ${(error as Error).message}`);
  }
}

/** The deepest place on the way to a setting that stands in the text: of a missing key, the map that lacks it. */
function findNode(
  document: Document.Parsed,
  path: readonly PropertyKey[],
): { readonly node: unknown; readonly offset: number; readonly whole: boolean } {
  let node: unknown = document.contents;
  let offset = document.contents?.range[0] ?? 0;
  for (const step of path) {
    const parent = isAlias(node) ? node.resolve(document) : node;
    if (isMap(parent)) {
      const pair = parent.items.find(({ key }) => isScalar(key) && String(key.value) === String(step));
      if (!isScalar(pair?.key)) return { node, offset, whole: false };
      offset = pair.key.range?.[0] ?? offset;
      node = pair.value;
    } else {
      const item = isSeq(parent) ? parent.items[step as number] : undefined;
      if (!isNode(item)) return { node, offset, whole: false };
      offset = item.range?.[0] ?? offset;
      node = item;
    }
  }
  return { node, offset, whole: true };
}
