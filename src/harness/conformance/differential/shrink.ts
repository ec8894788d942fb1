/** Shrinks a sequence that ends in a difference. Each attempt launches both builds, so the boldest come first. */
import { callName, isRead, type Step } from "./step.ts";

/** Yields candidates, and is told for each its steps up to the difference, or null if it has none. */
type Shrinking = Generator<readonly Step[], readonly Step[], readonly Step[] | null>;

export function* shrink(steps: readonly Step[]): Shrinking {
  const name = callName(steps.at(-1) as Step);
  const opening = steps.at(-1)?.kind === "close" ? steps.findLastIndex(({ kind }) => kind === "open") : -1;
  const isNeeded = (at: number): boolean => at === steps.length - 1 || at === opening;
  let current = steps;
  for (const candidate of [
    steps.filter((_, at) => isNeeded(at)),
    steps.filter((step, at) => isNeeded(at) || !isRead(step)),
    steps.filter((step) => callName(step) === name),
  ]) {
    if (candidate.length < current.length) current = (yield candidate) ?? current;
  }
  return yield* withSimplerRequests(yield* withoutSteps(current));
}

/** Removes ever smaller runs of steps (delta debugging). The last step has the difference, and is kept. */
function* withoutSteps(steps: readonly Step[]): Shrinking {
  let current = steps;
  for (let size = current.length; size > 1; ) {
    size = Math.ceil(Math.min(size, current.length) / 2);
    for (let start = 0; start < current.length - 1; ) {
      const shorter = yield current.toSpliced(start, Math.min(size, current.length - 1 - start));
      if (shorter === null) start += size;
      else current = shorter;
    }
  }
  return current;
}

function* withSimplerRequests(steps: readonly Step[]): Shrinking {
  let current = steps;
  for (let at = current.length - 1; at >= 0; ) {
    let simpler: readonly Step[] | null = null;
    for (const step of simplerSteps(current[at])) {
      simpler = yield current.with(at, step);
      if (simpler !== null) break;
    }
    if (simpler === null) at--;
    else current = simpler;
  }
  return current;
}

function* simplerSteps(step: Step | undefined): Generator<Step> {
  if (step?.kind === "call") for (const request of simplifications(step.request)) yield { ...step, request };
  if (step?.kind !== "open") return;
  for (const requests of simplifications(step.requests)) if (requests.length > 0) yield { ...step, requests };
}

/** Yields each variant of the message with one element removed or one field cleared. */
function* simplifications<Message>(message: Message): Generator<Message> {
  if (Array.isArray(message)) {
    for (const at of message.keys()) yield message.filter((_, i) => i !== at) as Message;
    for (const [at, item] of message.entries())
      for (const simpler of simplifications(item)) yield message.with(at, simpler) as Message;
    return;
  }
  if (typeof message !== "object" || message === null || message instanceof Uint8Array) return;
  for (const [name, value] of Object.entries(message)) {
    if (name === "kind") continue;
    const none = emptyOf(value);
    if (none !== undefined && (value instanceof Uint8Array ? value.length > 0 : none !== value))
      yield { ...message, [name]: none };
    for (const simpler of simplifications(value)) yield { ...message, [name]: simpler };
  }
}

function emptyOf(value: unknown): unknown {
  if (value instanceof Uint8Array) return new Uint8Array(0);
  if (typeof value === "number") return 0;
  if (typeof value === "bigint") return 0n;
  return typeof value === "boolean" ? false : undefined;
}
