/** The search problems of histories with independent keys: Jepsen's registers and Porcupine's strings. */
import {
  excerpt,
  type ImportedOperation,
  type RegisterAction,
  SINGLE_REGISTER,
  type StringAction,
} from "../../history/imported.ts";
import { appendModel, registerModel } from "../wgl/models.ts";
import type { Problem } from "./problem.ts";

export function keySubject(key: string): string {
  return key === SINGLE_REGISTER ? "the register" : `key ${excerpt(key)}`;
}

/** `initial` is canonical EDN. */
export function registerProblem(
  key: string,
  operations: readonly ImportedOperation<RegisterAction>[],
  initial = "nil",
): Problem<string | null, RegisterAction> {
  const needed = new Set(
    operations.flatMap(({ action }) =>
      action.kind === "write" ? [] : [action.kind === "cas" ? action.expected : action.value],
    ),
  );
  return {
    model: { ...registerModel, initial },
    // A write of unknown outcome explains nothing unless some operation reads or expects its value.
    operations: operations.filter(({ action, end }) => end !== null || needed.has(action.value)),
    subject: keySubject(key),
    describe: registerText,
    describeState: (state: string | null) => excerpt(state ?? "nil"),
    affects: ({ kind }: RegisterAction) => kind !== "read",
  };
}

export function registerText(action: RegisterAction): string {
  return action.kind === "cas"
    ? `cas ${excerpt(action.expected)} to ${excerpt(action.value)}`
    : `${action.kind} ${excerpt(action.value)}`;
}

export function stringProblem(
  key: string,
  operations: readonly ImportedOperation<StringAction>[],
): Problem<string | null, StringAction> {
  const quoted = (value: string): string => JSON.stringify(excerpt(value));
  return {
    model: appendModel(new Set(operations.flatMap(({ action }) => (action.kind === "get" ? [action.value] : [])))),
    operations,
    subject: keySubject(key),
    describe: ({ kind, value }: StringAction) => `${kind} ${quoted(value)}`,
    describeState: (state: string | null) => (state === null ? "a value that no get returned" : quoted(state)),
    affects: ({ kind }: StringAction) => kind !== "get",
  };
}
