/** Shrinks a sequence that ends in a difference. Each attempt launches both builds, so the boldest come first. */
import { KV } from "../../../proto/gen/rpc.ts";
import { isCallOf, isRead, type Scenario, type Step } from "./step.ts";

/** Yields candidates, and is told for each its steps up to the difference, or null if it has none. */
type Shrinking = Generator<Scenario, void, readonly Step[] | null>;
export type ShrinkPass = (scenario: Scenario) => Shrinking;

/** Every difference gets one pass before any gets the next, because the time may not suffice for all. */
export const SHRINK_PASSES: readonly ShrinkPass[] = [onOneMember, withoutReads, withoutSteps, withSimplerRequests];

function* onOneMember(scenario: Scenario): Shrinking {
  if ((scenario.members ?? 1) === 1) return;
  yield { ...scenario, members: 1, steps: scenario.steps.map((step) => ("via" in step ? { ...step, via: 0 } : step)) };
}

/** Tries the last step alone, after only the puts, and after all steps that change the state. */
function* withoutReads(scenario: Scenario): Shrinking {
  const { steps } = scenario;
  const opening = steps.at(-1)?.kind === "close" ? steps.findLastIndex(({ kind }) => kind === "open") : -1;
  const isNeeded = (at: number): boolean => at === steps.length - 1 || at === opening;
  let current = steps;
  for (const candidate of [
    steps.filter((_, at) => isNeeded(at)),
    steps.filter((step, at) => isNeeded(at) || isCallOf(step, KV.Put)),
    steps.filter((step, at) => isNeeded(at) || !isRead(step)),
  ]) {
    if (candidate.length < current.length) current = (yield { ...scenario, steps: candidate }) ?? current;
  }
}

/** Removes ever smaller runs of steps (delta debugging). The last step has the difference, and is kept. */
function* withoutSteps(scenario: Scenario): Shrinking {
  let current = scenario.steps;
  for (let size = current.length; size > 1;) {
    size = Math.ceil(Math.min(size, current.length) / 2);
    for (let start = 0; start < current.length - 1;) {
      const steps = current.toSpliced(start, Math.min(size, current.length - 1 - start));
      const shorter = yield { ...scenario, steps };
      if (shorter === null) start += size;
      else current = shorter;
    }
  }
}

function* withSimplerRequests(scenario: Scenario): Shrinking {
  let current = scenario.steps;
  for (let at = current.length - 1; at >= 0;) {
    let simpler: readonly Step[] | null = null;
    for (const step of simplerSteps(current[at])) {
      simpler = yield { ...scenario, steps: current.with(at, step) };
      if (simpler !== null) break;
    }
    if (simpler === null) at--;
    else current = simpler;
  }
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
