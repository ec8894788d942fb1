/** Reads the fields of a JSON line. */

/** A string, number or boolean as text. Undefined for anything else, and for an integer that JSON.parse has rounded. */
export function scalarText(value: unknown): string | undefined {
  if (Number.isInteger(value) && !Number.isSafeInteger(value)) return undefined;
  return ["string", "number", "boolean"].includes(typeof value) ? String(value) : undefined;
}

/** A JSON object, given as such or as text; null for anything else. */
export function objectOf(value: unknown): Readonly<Record<string, unknown>> | null {
  if (typeof value !== "string")
    return typeof value === "object" && !Array.isArray(value) ? (value as Record<string, unknown> | null) : null;
  try {
    return value.trimStart().startsWith("{") ? JSON.parse(value) : null;
  } catch {
    return null;
  }
}

/** A dot in `name` leads into a nested object. */
export function fieldOf(object: Readonly<Record<string, unknown>> | null, name: string): unknown {
  if (object === null) return undefined;
  if (Object.hasOwn(object, name)) return object[name];
  const dot = name.indexOf(".");
  return dot < 0 ? undefined : fieldOf(objectOf(fieldOf(object, name.slice(0, dot))), name.slice(dot + 1));
}
