import { z } from "zod";
import type { Prng } from "../../base/prng.ts";
import type { FaultSpec } from "../plan/faults.ts";

/** Settings of a kind of fault as a person would write them, as its schema allows. That does not say how settings go together: so until they do. */
export function drawSettings(prng: Prng, { name, settings }: FaultSpec): object {
  const schema = z.toJSONSchema(settings, { io: "input" });
  for (let tries = 0; tries < 100; tries++) {
    const written = drawValue(prng, schema) as object;
    if (settings.safeParse(written).success) return written;
  }
  throw new Error(`no settings of ${name} could be drawn: drawValue has to learn what ${JSON.stringify(schema)} is`);
}

function drawValue(prng: Prng, schema: z.core.JSONSchema._JSONSchema): unknown {
  if (typeof schema === "boolean") return null;
  const { type, properties = {}, required = [], anyOf, examples, minimum = 0, maximum = 100 } = schema;
  if (examples !== undefined) return prng.pick(examples);
  if (schema.enum !== undefined) return prng.pick(schema.enum);
  if (anyOf !== undefined) return drawValue(prng, prng.pick(anyOf));
  if (type === "integer" || type === "number") return minimum + prng.below(maximum - minimum + 1);
  if (type === "boolean") return prng.below(2) === 0;
  // Text that is no word of a list is a duration.
  if (type === "string") return prng.pick(["5ms", "50ms", "300ms"]);
  if (type !== "object") return null;
  const wanted = Object.entries(properties).filter(([name]) => required.includes(name) || prng.below(2) === 0);
  return Object.fromEntries(wanted.map(([name, value]) => [name, drawValue(prng, value)]));
}
