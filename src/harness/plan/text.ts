/** Reads the YAML of a plan or suite within size limits, and locates validation errors in it. */

import { type Document, isAlias, isMap, isNode, isScalar, isSeq, LineCounter, parseDocument } from "yaml";
import { getOrAdd } from "../../base/get-or-add.ts";
import { inStandardSpelling, type Position } from "../model/old-spellings.ts";
import { PlanError } from "./error.ts";
import { ALIASES_MAX, hiddenCauses, type LocatedError, structureErrors, syntaxErrors } from "./yaml-errors.ts";

export interface ValidationError {
  /** The keys and indexes from the top of the file to the setting. */
  readonly path: readonly PropertyKey[];
  readonly message: string;
}

/** A file's YAML, parsed but not yet validated. */
export interface PlanText {
  readonly value: unknown;
  /** The source text of the scalar at `path`, or undefined if there is no scalar. */
  source(path: readonly PropertyKey[]): string | undefined;
  /** Builds an error with one "file:line:column path: message" line per validation error. */
  toError(errors: readonly ValidationError[]): PlanError;
}

/** The size limit of a plan file: about eight times the size of a plan with the maximum of 50 phases and 100 faults. */
export const PLAN_MAX_BYTES: number = 256 * 1024;
/** The number of validation errors that are listed. Further ones are only counted. */
const ERRORS_SHOWN = 20;

/**
 * Reads YAML 1.2 with merge keys, and therefore JSON. `file` and `what` are only named in errors. Throws `PlanError` on
 * a syntax error or an exceeded limit.
 */
export function readPlanText(text: string, file: string, what = "plan"): PlanText {
  if (text.length > PLAN_MAX_BYTES)
    throw new PlanError(`${file}: more than ${PLAN_MAX_BYTES >> 10} KiB: not a ${what}`);
  const { document, lines, errors: malformed } = parseYaml(text);
  const refuse = (located: readonly LocatedError[], all: number = located.length): PlanError => {
    const shown = located.slice(0, ERRORS_SHOWN).map(([offset, message]) => {
      const { line, col } = lines.linePos(offset);
      return `${file}:${line}:${col} ${message}`;
    });
    const hidden = all - shown.length;
    return new PlanError([...shown, ...(hidden > 0 ? [`${file}: and ${hidden} more errors`] : [])].join("\n"));
  };

  if (malformed.length > 0) throw refuse(malformed);
  if (document.contents === null) throw new PlanError(`${file}: empty, not a ${what}`);

  return {
    value: toValue(document, file),
    source: (path) => {
      const { node, whole } = findNode(document, path);
      return whole && isScalar(node) ? node.source : undefined;
    },
    toError: (errors) => {
      const places = errors
        .slice(0, ERRORS_SHOWN)
        .map(
          ({ path, message }): LocatedError => [
            findNode(document, path).offset,
            `${path.join(".") || what}: ${message}`,
          ],
        );
      const hints = hiddenCauses(text);
      return refuse([...hints, ...places], hints.length + errors.length);
    },
  };
}

interface ParsedYaml {
  readonly document: Document.Parsed;
  readonly lines: LineCounter;
  readonly errors: readonly LocatedError[];
}

/** The latest texts. Loading a plan reads it in several steps, and a suite does that for each entry and target. */
const parsed = new Map<string, ParsedYaml>();
let parsedLength = 0;

function parseYaml(text: string): ParsedYaml {
  return getOrAdd(parsed, text, () => {
    parsedLength += text.length;
    if (parsedLength > PLAN_MAX_BYTES) {
      parsed.clear();
      parsedLength = text.length;
    }
    const lines = new LineCounter();
    // `structureErrors` detects duplicate keys, because the library's own check takes quadratic time.
    const document = parseDocument(text, { lineCounter: lines, merge: true, prettyErrors: false, uniqueKeys: false });
    const syntax = syntaxErrors(document, text, (offset) => lines.linePos(offset).line);
    return { document, lines, errors: syntax.length > 0 ? syntax : structureErrors(document) };
  });
}

/**
 * A file in the standard spellings, whose errors name and point at what the file has. Throws `PlanError` if it has both
 * spellings of a key.
 */
export function standardized(written: PlanText, position: Position): PlanText {
  const oldKeys = new Map<string, string>();
  const errors: ValidationError[] = [];
  const value = inStandardSpelling(written.value, position, (path, oldKey, hasBoth) => {
    oldKeys.set(path.join("."), oldKey);
    const message = `an older spelling of ${String(path.at(-1))}, which is also set; remove one of them`;
    if (hasBoth) errors.push({ path, message });
  });
  const asWritten = (path: ValidationError["path"]): ValidationError["path"] =>
    path.map((step, i) => oldKeys.get(path.slice(0, i + 1).join(".")) ?? step);
  const toError: PlanText["toError"] = (some) =>
    written.toError(some.map(({ path, message }) => ({ path: asWritten(path), message })));
  if (errors.length > 0) throw toError(errors);
  return { value, source: (path) => written.source(asWritten(path)), toError };
}

function toValue(document: Document.Parsed, file: string): unknown {
  try {
    return document.toJS({ maxAliasCount: ALIASES_MAX });
  } catch (error) {
    // The library throws when a merge source is not a map, or when aliases expand beyond the limit.
    throw new PlanError(`${file}: ${(error as Error).message}`);
  }
}

/** The deepest node along `path` that exists in the text. For a missing key, that is the map that lacks it. */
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
