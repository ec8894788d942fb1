/**
 * Pairs the invocations and completions of a Jepsen-style history into operations on registers or on Porcupine's
 * strings. Any other workload is refused, because an operation that is not modelled could have changed any key.
 */

import { getOrAdd } from "../../../base/get-or-add.ts";
import { type ImportedHistory, type ImportedOperation, SINGLE_REGISTER } from "../../history/imported.ts";
import { showEdn } from "./edn.ts";
import { ImportError } from "./input.ts";
import type { EventSink, JepsenEvent } from "./jepsen-events.ts";
import { type Decoded, decode, type JepsenModel, modelOf, workloadHint } from "./jepsen-values.ts";

export class JepsenHistory implements EventSink {
  readonly #file: string;
  #model: JepsenModel | null;
  /** The first invocation, which decides whether the history has independent keys. */
  #first: { readonly isKeyed: boolean; readonly line: number } | null = null;
  readonly #pending = new Map<string, Decoded & { readonly event: JepsenEvent; readonly start: number }>();
  readonly #keys = new Map<string, ImportedOperation<Decoded["action"]>[]>();
  readonly #doubts: string[] = [];
  /** Counts events. Line numbers cannot serve as times, since one line may hold many events. */
  #time = 0;
  #isComplete = false;

  /** `file` is the name for messages. If `model` is null, the first invocation decides. */
  constructor(file: string, model: JepsenModel | null) {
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

  markComplete(): void {
    this.#isComplete = true;
  }

  /**
   * Ends the history. Jepsen completes every invocation, if only with :info, so a pending one means truncation, unless
   * the input is known to be complete.
   */
  finish(): ImportedHistory {
    const [first] = this.#pending.values();
    if (first !== undefined && !this.#isComplete) {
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
      // A set with two elements looks like a `[key value]` tuple.
      const hint = call.key === SINGLE_REGISTER && this.#model === "register" ? workloadHint(event.f, event.value) : "";
      const message = `${completed} does not match its invocation on line ${call.event.line}, ${invoked}${hint}`;
      return new ImportError(message, line);
    };
    if (event.f !== call.event.f) throw mismatch();
    // A failed :cas says nothing about the register: clients also report :fail if they cannot connect.
    if (type === ":fail" || (type === ":info" && isRead(call.action))) return;
    const { key, action } = type === ":ok" ? this.#decode({ ...event, key: event.key ?? call.event.key }) : call;
    if (key !== call.key || (!isRead(action) && requestOf(action) !== requestOf(call.action))) throw mismatch();
    const end = type === ":ok" ? this.#time : null;
    this.#record(key, { action, start: call.start, end, source: this.#source(call.event), completionLine: line });
  }

  #decode(event: JepsenEvent): Decoded {
    this.#model ??= modelOf(event);
    return decode(this.#model, event);
  }

  #source({ line }: JepsenEvent): ImportedOperation<unknown>["source"] {
    return { file: this.#file, line };
  }

  #record(key: string, operation: ImportedOperation<Decoded["action"]>): void {
    getOrAdd(this.#keys, key, () => []).push(operation);
  }
}

function isRead({ kind }: Decoded["action"]): boolean {
  return kind === "read" || kind === "get";
}

/** What a write asked for, without the version that only its response has. */
function requestOf(action: Decoded["action"]): string {
  return JSON.stringify({ ...action, version: null });
}
