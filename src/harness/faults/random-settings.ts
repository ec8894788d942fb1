/** Generates random settings for a fault from its JSON schema, for the nemesis and `hunt`. */
import { z } from "zod";
import type { Prng } from "../../base/prng.ts";
import { MEMBERS_MAX, memberNames } from "../model/plan.ts";
import type { FaultSpec } from "../plan/faults.ts";
import { isRaftRole } from "../plan/roles.ts";

/**
 * Returns settings in plan syntax. JSON Schema cannot express constraints between settings, so this retries until the
 * fault's own schema accepts them. Throws if it never does.
 */
export function randomSettings(prng: Prng, { name, settings }: Pick<FaultSpec, "name" | "settings">): object {
  const schema = z.toJSONSchema(settings, { io: "input" });
  for (let tries = 0; tries < 100; tries++) {
    const written = randomValue(prng, schema) as object;
    if (settings.safeParse(written).success) return written;
  }
  throw new Error(
    `cannot generate valid settings for the fault ${name}; add \`examples\` to its schema: ${JSON.stringify(schema)}`,
  );
}

/** Replaces `leader` and `follower` with a random member's name, for a cluster that has neither. */
export function byName(settings: object, members: number, prng: Prng): object {
  const names = memberNames(Math.min(members, MEMBERS_MAX));
  return Object.fromEntries(
    Object.entries(settings).map(([key, value]) => [key, isRaftRole(value) ? prng.pick(names) : value]),
  );
}

function randomValue(prng: Prng, schema: z.core.JSONSchema._JSONSchema): unknown {
  if (typeof schema === "boolean") return null;
  const { type, properties = {}, required = [], anyOf, examples, minimum = 0, maximum = 100 } = schema;
  if (examples !== undefined) return prng.pick(examples);
  if (schema.enum !== undefined) return prng.pick(schema.enum);
  if (anyOf !== undefined) return randomValue(prng, prng.pick(anyOf));
  if (type === "integer" || type === "number") {
    // zod bounds an unbounded integer by the safe-integer range, whose ends are not useful settings.
    const low = minimum === Number.MIN_SAFE_INTEGER ? 0 : minimum;
    return low + prng.below((maximum === Number.MAX_SAFE_INTEGER ? low + 100 : maximum) - low + 1);
  }
  if (type === "boolean") return prng.below(2) === 0;
  // A string without `enum` or `examples` is taken for a duration.
  if (type === "string") return prng.pick(["5ms", "50ms", "300ms"]);
  if (type !== "object") return null;
  const wanted = Object.entries(properties).filter(
    ([name, value]) => isDrawn(value) ?? (required.includes(name) || prng.below(2) === 0),
  );
  return Object.fromEntries(wanted.map(([name, value]) => [name, randomValue(prng, value)]));
}

/** `x-random` says that an optional setting is always or never drawn, which keeps what released seeds select. */
function isDrawn(schema: z.core.JSONSchema._JSONSchema): boolean | undefined {
  return typeof schema === "boolean" ? undefined : (schema["x-random"] as boolean | undefined);
}
