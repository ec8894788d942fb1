/** Does the same on both builds, and keeps track of which of them failed. */
import { GrpcError } from "../../../grpc/status.ts";
import { WrongResponse } from "./requests.ts";

export const SIDES = ["a", "b"] as const;
export type Side = (typeof SIDES)[number];
export type Both<Value> = Readonly<Record<Side, Value>>;

export type StoreError = GrpcError | WrongResponse;

/** One build or both have failed a request. */
export class SideFailure extends Error {
  override readonly name = "SideFailure";
  readonly errors: Partial<Both<StoreError>>;

  constructor(errors: Partial<Both<StoreError>>) {
    super((errors.b ?? errors.a)?.message);
    this.errors = errors;
  }
}

export function eachSide<Value>(valueFor: (side: Side) => Value): Both<Value> {
  return { a: valueFor("a"), b: valueFor("b") };
}

/** Runs a step on both builds at once. Rejects with `SideFailure` if the fault is a store's. */
export async function together<Value>(step: (side: Side) => Promise<Value>): Promise<Both<Value>> {
  const [a, b] = await Promise.allSettled([step("a"), step("b")]);
  if (a.status === "fulfilled" && b.status === "fulfilled") return { a: a.value, b: b.value };
  throw new SideFailure({
    ...(a.status === "rejected" && { a: storeErrorOf(a.reason) }),
    ...(b.status === "rejected" && { b: storeErrorOf(b.reason) }),
  });
}

/** Like `together`, but one build rests while the other works. */
export async function inTurn<Value>(first: Side, step: (side: Side) => Promise<Value>): Promise<Both<Value>> {
  const ofFirst = step(first);
  await Promise.allSettled([ofFirst]);
  return await together((side) => (side === first ? ofFirst : step(side)));
}

/** Rethrows any other error, which is a bug of the harness. */
function storeErrorOf(error: unknown): StoreError {
  if (error instanceof GrpcError || error instanceof WrongResponse) return error;
  throw error;
}
