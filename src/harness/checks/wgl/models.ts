/** Sequential models of one key: Jepsen's compare-and-set register, and Porcupine's string with appends. */
import { unreachable } from "../../../base/assert.ts";
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Model } from "./search.ts";

/** An operation on a register that is initially empty (null). */
export type RegisterInput =
  | { readonly kind: "read"; readonly value: string | null }
  | { readonly kind: "write"; readonly value: string }
  | { readonly kind: "cas"; readonly expected: string; readonly value: string }
  /** A compare-and-set that failed because the register held another value. */
  | { readonly kind: "cas-refused"; readonly expected: string };

export const registerModel: Model<string | null, RegisterInput> = {
  initial: null,
  step(state: string | null, input: RegisterInput): string | null | undefined {
    switch (input.kind) {
      case "read":
        return input.value === state ? state : undefined;
      case "write":
        return input.value;
      case "cas":
        return input.expected === state ? input.value : undefined;
      case "cas-refused":
        return input.expected === state ? undefined : state;
      default:
        return unreachable(input);
    }
  },
  isPure: (input: RegisterInput): boolean => input.kind === "read" || input.kind === "cas-refused",
  stateKey: (state: string | null): string => JSON.stringify(state),
  inputKey: (input: RegisterInput): string => JSON.stringify(input),
};

/** An operation on a string value that is initially empty. */
type AppendInput =
  | { readonly kind: "get"; readonly value: string }
  | { readonly kind: "put"; readonly value: string }
  | { readonly kind: "append"; readonly value: string };

/**
 * A value that is not a prefix of any `observed` get result can never be observed, so all such values are merged into
 * the state null. Otherwise every order of concurrent appends would be a separate state.
 */
export function appendModel(observed: ReadonlySet<string>): Model<string | null, AppendInput> {
  const values = [...observed].sort();
  const reachable = (state: string): string | null => {
    // If any observed value has the prefix `state`, the first one at or above `state` has it.
    const low = partitionPoint(values, (value) => value < state);
    return values[low]?.startsWith(state) ? state : null;
  };
  return {
    initial: reachable(""),
    step(state: string | null, input: AppendInput): string | null | undefined {
      switch (input.kind) {
        case "get":
          return input.value === state ? state : undefined;
        case "put":
          return reachable(input.value);
        case "append":
          return state === null ? null : reachable(state + input.value);
        default:
          return unreachable(input);
      }
    },
    isPure: (input: AppendInput): boolean => input.kind === "get",
    stateKey: (state: string | null): string => (state === null ? "never observed" : `=${state}`),
    inputKey: (input: AppendInput): string => `${input.kind} ${input.value}`,
  };
}
