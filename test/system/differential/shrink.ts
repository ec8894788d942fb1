/** Shrinks a failing sequence: removes steps and simplifies requests for as long as it still fails. */
import { formatValue, type Step } from "./step.ts";

/**
 * `reproduces` replays a sequence from an empty store and is called at most `attemptsMax` times. The result always
 * reproduces the failure.
 */
export async function shrink(
  steps: readonly Step[],
  reproduces: (steps: readonly Step[]) => Promise<boolean>,
  attemptsMax: number,
): Promise<readonly Step[]> {
  let left = attemptsMax;
  const attempt = async (candidate: readonly Step[]): Promise<boolean> => left-- > 0 && (await reproduces(candidate));
  const shorter = await withoutSteps(steps, attempt);
  return withSimplerSteps(shorter, attempt, () => left > 0);
}

type Attempt = (candidate: readonly Step[]) => Promise<boolean>;

/** Removes ever smaller runs of steps (delta debugging). The last step is the failing one and is always kept. */
async function withoutSteps(steps: readonly Step[], attempt: Attempt): Promise<readonly Step[]> {
  let current = steps;
  for (let size = current.length >> 1; size >= 1; size >>= 1) {
    for (let end = current.length - 1; end > 0; end -= size) {
      const candidate = [...current.slice(0, Math.max(0, end - size)), ...current.slice(end)];
      if (await attempt(candidate)) current = candidate;
    }
  }
  return current;
}

async function withSimplerSteps(
  steps: readonly Step[],
  attempt: Attempt,
  hasAttemptsLeft: () => boolean,
): Promise<readonly Step[]> {
  let current = steps;
  for (let at = 0; at < current.length; at++) {
    for (let changed = true; changed && hasAttemptsLeft(); ) {
      changed = false;
      const step = current[at] as Step;
      for (const request of simplifications(step.request)) {
        const candidate = current.with(at, { ...step, request } as Step);
        if (!(await attempt(candidate))) continue;
        current = candidate;
        changed = true;
        break;
      }
    }
  }
  return current;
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
    if (none !== undefined && formatValue(none) !== formatValue(value)) yield { ...message, [name]: none };
    for (const simpler of simplifications(value)) yield { ...message, [name]: simpler };
  }
}

function emptyOf(value: unknown): unknown {
  if (value instanceof Uint8Array) return new Uint8Array(0);
  if (typeof value === "number") return 0;
  if (typeof value === "bigint") return 0n;
  return typeof value === "boolean" ? false : undefined;
}
