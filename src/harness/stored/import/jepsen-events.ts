/** Parses the notations of a Jepsen history, EDN, JSON and log lines, into invocations and completions. */
import { type Edn, EdnReader, firstForm, type Notation, showEdn } from "./edn.ts";
import { ImportError, type LineParser } from "./input.ts";
import { type JepsenCall, workloadHint } from "./jepsen-values.ts";

/** One entry of a client process. */
export interface JepsenEvent extends JepsenCall {
  readonly process: string;
}

export interface EventSink {
  add(event: JepsenEvent): void;
  /** Records a reason why the history cannot pass. */
  doubt(line: number, reason: string): void;
  /** Records that the input itself shows that nothing was cut off. */
  markComplete(): void;
}

const NEMESIS = ":nemesis";
const KEYWORD_FIELDS: readonly Edn[] = [":process", ":type", ":f"];
const UNTERMINATED = "the last line has no newline and may be truncated";

/** An operation in `jepsen.log` or `history.txt`, after any logger prefix: process, type, and the rest. */
export const LOG_OPERATION: RegExp = /(?:^|\s)(\d+|:nemesis)[ \t]+(:invoke|:ok|:fail|:info)(?:[ \t]+(.*)|$)/;
/** An invocation outside an EDN map. Skipping one that `LOG_OPERATION` does not match would hide an operation. */
const LOG_INVOCATION = /\s:invoke\s(?<!:type\s+:invoke\s)/;

/** Parses operation maps, either in sequence or inside one vector. */
export function mapsParser(sink: EventSink, notation: Notation): LineParser {
  let lastIndex = Number.NEGATIVE_INFINITY;
  const add = (form: Edn, line: number): void => {
    const fields = fieldsOf(form, line, notation);
    const scalar = (name: string): string => {
      const value = fields.get(name);
      if (typeof value === "string") return value;
      const problem = value === undefined ? "required" : `unexpected ${showEdn(value)}`;
      throw new ImportError(`${name}: ${problem}${workloadHint(fields.get(":f"), fields.get(":value"))}`, line);
    };
    const process = scalar(":process");
    if (process === NEMESIS) return;
    // The order in the file is taken as real-time order, so a sorted or concatenated file would get a wrong verdict.
    const index = fields.has(":index") ? Number(scalar(":index")) : -1;
    if (index >= 0) {
      if (index <= lastIndex)
        throw new ImportError(
          `:index ${index} follows ${lastIndex}: expected one history, in its original order`,
          line,
        );
      lastIndex = index;
    }
    const [type, f] = [scalar(":type"), scalar(":f")];
    // If a missing value counted as nil, a history that keeps its values in another field would pass.
    if (type === ":ok" && !fields.has(":value")) throw new ImportError(":value: required", line);
    sink.add({ process, type, f, key: fields.get(":key"), value: fields.get(":value") ?? "nil", line });
  };
  const reader = new EdnReader(add, true, notation);
  return {
    line: (text, number) => reader.line(text, number),
    end(): void {
      reader.end();
      if (reader.endsInVector) sink.markComplete();
    },
  };
}

function fieldsOf(form: Edn, line: number, notation: Notation): ReadonlyMap<Edn, Edn> {
  if (typeof form === "string" || form.kind !== "map")
    throw new ImportError(`expected an operation such as {:process 0, :type :invoke, …}, got ${showEdn(form)}`, line);
  const fields = new Map<Edn, Edn>();
  for (let i = 0; i < form.items.length; i += 2) {
    const [key, value] = [form.items[i], form.items[i + 1]] as [Edn, Edn];
    const name = notation === "JSON" ? keywordOf(key) : key;
    if (fields.has(name)) throw new ImportError(`invalid ${notation}: duplicate key ${showEdn(name)}`, line);
    fields.set(name, notation === "JSON" && KEYWORD_FIELDS.includes(name) ? keywordOf(value) : value);
  }
  return fields;
}

/** JSON has no keywords, so converters write `:ok` as `"ok"` or `":ok"`. Any other form is returned unchanged. */
function keywordOf(form: Edn): Edn {
  return typeof form === "string" && form[0] === '"' ? `:${form.slice(form[1] === ":" ? 2 : 1, -1)}` : form;
}

/** Parses the operation lines of a log, and skips all other lines. */
export function logParser(sink: EventSink): LineParser {
  const values = new Set<string>(["nil"]);
  let hasOperations = false;
  // A last line cut from "read 12" to "read 1" still parses, and would look like a violation.
  const mayBeCut = (value: Edn | undefined): boolean =>
    value === undefined ||
    (typeof value === "string" && [...values].some((other) => other !== value && other.startsWith(value)));
  return {
    line(text: string, line: number, isTerminated: boolean): void {
      const [, process, type = "", rest = ""] = LOG_OPERATION.exec(text) ?? [];
      if (process === undefined && LOG_INVOCATION.test(text))
        throw new ImportError("expected a process number before :invoke");
      if (process === undefined || process === NEMESIS) {
        if (!isTerminated && text.trim() !== "") sink.doubt(line, UNTERMINATED);
        return;
      }
      hasOperations = true;
      const [f = ""] = rest.split(/\s/, 1);
      // The value of a :fail or :info is unused, and may be an error message that is not EDN.
      const value = f === "" ? undefined : type === ":fail" || type === ":info" ? "nil" : valueIn(rest.slice(f.length));
      if (!isTerminated && mayBeCut(value)) sink.doubt(line, UNTERMINATED);
      else if (value === undefined) throw new ImportError(`expected a function and an EDN value after ${type}`);
      else {
        for (const item of typeof value === "string" ? [value] : value.items)
          if (typeof item === "string") values.add(item);
        sink.add({ process, type, f, key: undefined, value, line });
      }
    },
    end(): void {
      if (!hasOperations) throw new ImportError('no operations: expected lines such as "0 :invoke :read nil"');
    },
  };
}

function valueIn(text: string): Edn | undefined {
  try {
    return firstForm(text);
  } catch (error) {
    if (error instanceof ImportError) return undefined;
    throw error;
  }
}
