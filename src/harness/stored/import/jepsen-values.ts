/** Decodes the function and value of a Jepsen-style operation, and names the workloads that no model covers. */

import {
  type RegisterAction,
  SINGLE_REGISTER,
  type StringAction,
  type VersionedAction,
} from "../../history/imported.ts";
import { type Edn, showEdn } from "./edn.ts";
import { ImportError } from "./input.ts";

export type JepsenModel = "register" | "versioned-register" | "key-value";

/** The part of an entry that says what its operation does. All fields but `line` are canonical EDN. */
export interface JepsenCall {
  readonly type: string;
  readonly f: string;
  readonly key: Edn | undefined;
  readonly value: Edn;
  readonly line: number;
}

export interface Decoded {
  readonly key: string;
  readonly action: RegisterAction | VersionedAction | StringAction;
}

const REGISTER_FUNCTIONS = [":read", ":write", ":cas"];
const STRING_FUNCTIONS = [":get", ":put", ":append"];

const TRANSACTIONS = "transactions, such as Elle's list-append and rw-register";
/** Jepsen's other workloads, each with the functions that give it away. */
const WORKLOADS: readonly (readonly [name: string, functions: readonly string[]])[] = [
  [TRANSACTIONS, [":txn"]],
  ["a set or a counter", [":add"]],
  ["a lock", [":acquire", ":release"]],
  ["a bank", [":transfer"]],
  ["a queue", [":enqueue", ":dequeue", ":drain"]],
  ["watches", [":watch", ":final-watch"]],
];

/** The model that a history's first invocation implies. */
export function modelOf(call: JepsenCall): JepsenModel {
  if (STRING_FUNCTIONS.includes(call.f) && call.key !== undefined) return "key-value";
  // An invocation cannot know its version yet, and no test uses nil as a key.
  return versionedParts(call)?.version === "nil" ? "versioned-register" : "register";
}

/** Throws `ImportError` for an operation that `model` does not have. */
export function decode(model: JepsenModel, call: JepsenCall): Decoded {
  const functions = model === "key-value" ? STRING_FUNCTIONS : REGISTER_FUNCTIONS;
  if (!functions.includes(call.f))
    throw unsupported(`operation ${showEdn(call.f)}: the ${model} model has ${functions.join(", ")}`, call);
  if (model === "key-value") return decodeString(call);
  return model === "register" ? decodeRegister(call) : decodeVersioned(call);
}

/** Names the unsupported workload that an operation belongs to, as the end of a message. Empty if it is not known. */
export function workloadHint(f: Edn | undefined, value: Edn | undefined): string {
  const name = WORKLOADS.find(([, functions]) => functions.includes(f as string))?.[0] ?? workloadOfValue(f, value);
  return name === null ? "" : `; this Jepsen workload (${name}) is unsupported`;
}

function workloadOfValue(f: Edn | undefined, value: Edn | undefined): string | null {
  if (value === undefined || typeof value === "string") return null;
  const isMicroOperation = (item: Edn): boolean => typeof item !== "string" && item.items.length === 3;
  if (value.kind === "vector" && value.items.length > 0 && value.items.every(isMicroOperation)) return TRANSACTIONS;
  return f === ":read" ? `reads of a whole ${value.kind === "map" ? "map, as in a bank" : "set or list"}` : null;
}

function unsupported(what: string, { f, value, line }: JepsenCall): ImportError {
  return new ImportError(`unsupported ${what}${workloadHint(f, value)}`, line);
}

/** Only scalars are accepted as register values, so a `[key value]` tuple is never mistaken for one. */
function decodeRegister(call: JepsenCall): Decoded {
  const { f, key: named, value } = call;
  const pair = pairOf(value);
  const isTuple = named === undefined && pair !== null && isArgument(f, pair[1]);
  const [key, argument] = isTuple ? pair : [named ?? SINGLE_REGISTER, value];
  const shape = f === ":cas" ? "[old new] or [key [old new]], all scalars" : "a scalar or [key scalar]";
  if (!isArgument(f, argument)) throw unsupported(`value ${showEdn(value)} of ${f}: expected ${shape}`, call);
  return { key: scalarKey(key, call), action: registerAction(f, argument) };
}

function decodeVersioned(call: JepsenCall): Decoded {
  const { f, value } = call;
  const parts = versionedParts(call);
  if (parts === null || !/^(nil|\d{1,15})$/.test(parts.version)) {
    const shape = `[key [version ${f === ":cas" ? "[old new]" : "value"}]]`;
    throw unsupported(`value ${showEdn(value)} of ${f}: expected ${shape}, as in the first operation`, call);
  }
  const version = parts.version === "nil" ? null : Number(parts.version);
  return { key: scalarKey(parts.key, call), action: { ...registerAction(f, parts.argument), version } };
}

/** Splits `[key [version argument]]`, or `[version argument]` as in the history of one key. Null for other shapes. */
function versionedParts({ f, key, value }: JepsenCall): { key: Edn; version: string; argument: Edn } | null {
  const split = (ownKey: Edn, form: Edn): ReturnType<typeof versionedParts> => {
    const [version, argument] = pairOf(form) ?? [];
    const isVersioned = typeof version === "string" && argument !== undefined && isArgument(f, argument);
    return isVersioned ? { key: ownKey, version, argument } : null;
  };
  const pair = key === undefined ? pairOf(value) : null;
  return (pair && split(...pair)) ?? split(key ?? SINGLE_REGISTER, value);
}

/** Whether `form` is what `f` takes: a pair of scalars for `:cas`, otherwise a scalar. */
function isArgument(f: string, form: Edn): boolean {
  return (f === ":cas" ? pairOf(form) : [form])?.every((item) => typeof item === "string") ?? false;
}

/** `argument` must satisfy `isArgument`. */
function registerAction(f: string, argument: Edn): RegisterAction {
  if (typeof argument === "string") return { kind: f === ":read" ? "read" : "write", value: argument };
  const [expected, value] = argument.items as [string, string];
  return { kind: "cas", expected, value };
}

function scalarKey(key: Edn, call: JepsenCall): string {
  if (typeof key !== "string") throw unsupported(`key ${showEdn(key)}: expected a scalar`, call);
  return key;
}

function decodeString(call: JepsenCall): Decoded {
  const { type, f, key, value, line } = call;
  if (typeof key !== "string") throw new ImportError(":key: required (a string)", line);
  const kind = f.slice(1) as StringAction["kind"];
  if (kind === "get" && type === ":invoke") return { key, action: { kind, value: "" } };
  if (typeof value !== "string" || !value.startsWith('"'))
    throw unsupported(`value ${showEdn(value)} of ${f}: expected a string`, call);
  return { key, action: { kind, value: JSON.parse(value) as string } };
}

function pairOf(form: Edn): readonly [Edn, Edn] | null {
  return typeof form !== "string" && form.kind === "vector" && form.items.length === 2
    ? (form.items as [Edn, Edn])
    : null;
}
