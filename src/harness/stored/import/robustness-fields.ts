/**
 * The fields that the operations and watches of etcd's robustness reports share. Their schemas are strict: an unknown
 * field could change what a request means, so it is refused.
 */
import { z } from "zod";
import { UNRECORDED, UNRECORDED_LEASE } from "../../model/calls.ts";
import type { ObservedKeyValue } from "../../model/history.ts";
import { ImportError } from "./input.ts";

/** The length in bytes from which a report may store a value's hash instead of the value. */
const HASHED_FROM_BYTES = 20;

/** Reports name a member only in some responses. */
export const ANY_MEMBER = "a member";

export function list<Item>(item: z.ZodType<Item>): z.ZodType<Item[]> {
  return z
    .array(item)
    .nullish()
    .transform((items) => items ?? []);
}

export const natural: z.ZodDefault<z.ZodInt> = z.int().nonnegative().default(0);
export const flag: z.ZodDefault<z.ZodBoolean> = z.boolean().default(false);
/** Go writes U+FFFD for invalid UTF-8, so such keys cannot be told apart. */
export const key: z.ZodDefault<z.ZodString> = z
  .string()
  .regex(/^[^\ufffd]*$/, "binary keys are not supported")
  .default("");
export const value: z.ZodPrefault<z.ZodType<string, object>> = z
  .strictObject({ Value: z.string().default(""), Hash: natural })
  .transform(({ Value, Hash }) => valueText(Value, Hash))
  .prefault({});
export const state: z.ZodObject<{ Value: typeof value; ModRevision: typeof natural; Version: typeof natural }> =
  z.strictObject({ Value: value, ModRevision: natural, Version: natural });

/** Reads record a long value as its 32-bit FNV-1a hash, but transactions record it whole, so it is hashed here. */
function valueText(text: string, recordedHash: number): string {
  if (recordedHash === 0 && Buffer.byteLength(text) < HASHED_FROM_BYTES) return text;
  const hash = recordedHash || Buffer.from(text).reduce((sum, byte) => Math.imul(sum ^ byte, 0x01000193), 0x811c9dc5);
  // This is too long to equal a value that is not hashed.
  return `(a value with the hash ${hash >>> 0})`;
}

/** Older reports have no versions, and none has create revisions or leases. */
export function observed({ Value, ModRevision, Version }: z.infer<typeof state>): ObservedKeyValue {
  const version = Version || UNRECORDED;
  return { value: Value, createRevision: UNRECORDED, modRevision: ModRevision, version, lease: UNRECORDED_LEASE };
}

/** The first key after all that start with `prefix`, or null if there is none. */
export function prefixEnd(prefix: string): string | null {
  const points = Array.from(prefix, (character) => character.codePointAt(0) as number);
  const last = points.findLastIndex((point) => point < 0x10ffff);
  return last < 0 ? null : String.fromCodePoint(...points.slice(0, last), (points[last] as number) + 1);
}

/** Reads one JSON object of a report. Throws `ImportError`, without a line. */
export function readObject(json: string): unknown {
  try {
    // The ids are 64-bit, and those of leases are consecutive, so as doubles they would collide.
    return JSON.parse(json.replace(/("(?:Lease|Member)ID"\s*:\s*)(-?\d+)/g, '$1"$2"'));
  } catch {
    throw new ImportError("the object that starts here is not JSON");
  }
}

/** Throws `ImportError`, without a line. */
export function parse<Schema extends z.ZodType>(schema: Schema, data: unknown, what: string): z.infer<Schema> {
  const parsed = schema.safeParse(data);
  if (parsed.success) return parsed.data;
  const { path, message } = parsed.error.issues[0] as z.core.$ZodIssue;
  throw new ImportError(`unsupported ${what}: ${path.join(".")}: ${message.slice(0, 200)}`);
}
