/**
 * Pairs the invocations and completions of a Jepsen-style history into operations on registers or on Porcupine's
 * strings. Any other workload is refused, because an operation that is not modelled could have changed any key.
 */
import { type Edn, showEdn } from "./edn.ts";
import {
  type ImportedHistory,
  type ImportedOperation,
  type RegisterAction,
  SINGLE_REGISTER,
  type StringAction,
} from "./imported.ts";
import { ImportError } from "./input.ts";
import type { EventSink, JepsenEvent } from "./jepsen-events.ts";

type Model = "register" | "key-value";

interface Decoded {
  readonly key: string;
  readonly action: RegisterAction | StringAction;
}

const FUNCTIONS: Readonly<Record<Model, readonly string[]>> = {
  register: [":read", ":write", ":cas"],
  "key-value": [":get", ":put", ":append"],
};

export class JepsenHistory implements EventSink {
  readonly #file: string;
  #model: Model | null;
  /** The first invocation, which decides whether the history has independent keys. */
  #first: { readonly isKeyed: boolean; readonly line: number } | null = null;
  readonly #pending = new Map<string, Decoded & { readonly event: JepsenEvent; readonly start: number }>();
  readonly #keys = new Map<string, ImportedOperation<Decoded["action"]>[]>();
  readonly #doubts: string[] = [];
  /** Counts events. Line numbers cannot serve as times, since one line may hold many events. */
  #time = 0;

  /** `file` is the name for messages. If `model` is null, the first invocation decides. */
  constructor(file: string, model: Model | null) {
    this.#file = file;
    this.#model = model;
  }

  add(event: JepsenEvent): void {
    this.#time++;
    if (event.type === ":invoke") this.#invoke(event);
    else if ([":ok", ":fail", ":info"].includes(event.type)) this.#complete(event);
    else throw new ImportError(`:type: expected :invoke, :ok, :fail or :info, got ${showEdn(event.type)}`, event.line);
  }

  doubt(line: number, reason: string): void {
    this.#doubts.push(`${this.#file}:${line}: ${reason}`);
  }

  /** Ends the history. Jepsen completes every invocation, if only with :info, so a pending one means truncation. */
  finish(): ImportedHistory {
    const [first] = this.#pending.values();
    if (first !== undefined) {
      const others = this.#pending.size > 1 ? ` (and ${this.#pending.size - 1} more)` : "";
      this.doubt(first.event.line, `invocation without a completion${others}: the history is probably truncated`);
    }
    for (const { key, action, start, event } of this.#pending.values())
      if (!isRead(action)) this.#record(key, { action, start, end: null, source: this.#source(event) });
    // `#decode` only returns actions of `#model`.
    return { model: this.#model ?? "register", keys: this.#keys, doubts: this.#doubts } as ImportedHistory;
  }

  #invoke(event: JepsenEvent): void {
    const { process, line } = event;
    const earlier = this.#pending.get(process)?.event.line;
    if (earlier !== undefined)
      throw new ImportError(`process ${showEdn(process)} has not completed its invocation on line ${earlier}`, line);
    const { key, action } = this.#decode(event);
    const isKeyed = key !== SINGLE_REGISTER;
    this.#first ??= { isKeyed, line };
    if (isKeyed !== this.#first.isKeyed) {
      const difference = isKeyed ? "has a key, but" : "has no key, unlike";
      const other = `the one on line ${this.#first.line}${isKeyed ? " has none" : ""}`;
      throw new ImportError(`this operation ${difference} ${other}; collections are not supported as values`, line);
    }
    this.#pending.set(process, { key, action, event, start: this.#time });
  }

  #complete(event: JepsenEvent): void {
    const { process, type, line } = event;
    const call = this.#pending.get(process);
    if (call === undefined) throw new ImportError(`${type} of process ${showEdn(process)} has no invocation`, line);
    this.#pending.delete(process);
    const mismatch = (): ImportError => {
      const [invoked, completed] = [call.event, event].map(({ f, value }) => `${showEdn(f)} ${showEdn(value)}`);
      return new ImportError(`${completed} does not match its invocation on line ${call.event.line}, ${invoked}`, line);
    };
    if (event.f !== call.event.f) throw mismatch();
    // A failed :cas says nothing about the register: clients also report :fail if they cannot connect.
    if (type === ":fail" || (type === ":info" && isRead(call.action))) return;
    const { key, action } = type === ":ok" ? this.#decode({ ...event, key: event.key ?? call.event.key }) : call;
    if (key !== call.key || (!isRead(action) && JSON.stringify(action) !== JSON.stringify(call.action)))
      throw mismatch();
    const end = type === ":ok" ? this.#time : null;
    this.#record(key, { action, start: call.start, end, source: this.#source(call.event), completionLine: line });
  }

  #decode(event: JepsenEvent): Decoded {
    this.#model ??= FUNCTIONS["key-value"].includes(event.f) && event.key !== undefined ? "key-value" : "register";
    const functions = FUNCTIONS[this.#model];
    if (!functions.includes(event.f)) {
      const supported = `the ${this.#model} model has ${functions.join(", ")}`;
      throw new ImportError(`unsupported operation ${showEdn(event.f)}: ${supported}`, event.line);
    }
    return this.#model === "register" ? decodeRegister(event) : decodeString(event);
  }

  #source({ line }: JepsenEvent): ImportedOperation<unknown>["source"] {
    return { file: this.#file, line };
  }

  #record(key: string, operation: ImportedOperation<Decoded["action"]>): void {
    const operations = this.#keys.get(key);
    if (operations === undefined) this.#keys.set(key, [operation]);
    else operations.push(operation);
  }
}

function isRead({ kind }: Decoded["action"]): boolean {
  return kind === "read" || kind === "get";
}

/** Only scalars are accepted as register values, so a `[key value]` tuple is never mistaken for one. */
function decodeRegister({ f, key: named, value, line }: JepsenEvent): Decoded {
  const pair = pairOf(value);
  const isTuple = named === undefined && pair !== null && (f !== ":cas" || pairOf(pair[1]) !== null);
  const [key, argument] = isTuple ? pair : [named ?? SINGLE_REGISTER, value];
  const [expected, written] = pairOf(argument) ?? [];
  if (typeof key !== "string") throw new ImportError(`unsupported key ${showEdn(key)}: expected a scalar`, line);
  if (f !== ":cas" && typeof argument === "string")
    return { key, action: { kind: f === ":read" ? "read" : "write", value: argument } };
  if (f === ":cas" && typeof expected === "string" && typeof written === "string")
    return { key, action: { kind: "cas", expected, value: written } };
  const shape = f === ":cas" ? "[old new] or [key [old new]], all scalars" : "a scalar or [key scalar]";
  throw new ImportError(`unsupported value ${showEdn(value)} of ${f}: expected ${shape}`, line);
}

function decodeString({ type, f, key, value, line }: JepsenEvent): Decoded {
  if (typeof key !== "string") throw new ImportError(":key: required (a string)", line);
  const kind = f.slice(1) as StringAction["kind"];
  if (kind === "get" && type === ":invoke") return { key, action: { kind, value: "" } };
  if (typeof value !== "string" || !value.startsWith('"'))
    throw new ImportError(`unsupported value ${showEdn(value)} of ${f}: expected a string`, line);
  return { key, action: { kind, value: JSON.parse(value) as string } };
}

function pairOf(form: Edn): readonly [Edn, Edn] | null {
  return typeof form !== "string" && form.kind === "vector" && form.items.length === 2
    ? (form.items as [Edn, Edn])
    : null;
}
