/** Lists the places in a JSON schema that take any text, and writes a text into one of them. */
import assert from "node:assert/strict";
import { alternativesOf, isFields, type JsonSchema } from "../../../src/harness/plan/json-schema.ts";

/** In a path: the value of a map's first entry, whatever its key is. */
const ANY_VALUE = "*";
/** At the end of a path: the key of that entry. */
const ANY_KEY = "<key>";

/** Keys of maps, and 0 for a list's first item. */
export type FieldPath = readonly (string | 0)[];

/** The paths of all strings other than enums, in every alternative of a union. */
export function stringFields(schema: JsonSchema, path: FieldPath = []): readonly FieldPath[] {
  return alternativesOf(schema).flatMap((alternative) => {
    assert.ok(!("$ref" in alternative || "allOf" in alternative), `cannot list the fields of ${path.join(".")}`);
    const { type, properties = {}, items, additionalProperties: values } = alternative;
    const takesAnything = Object.keys(alternative).length === 0;
    if (takesAnything || [type].flat().includes("string")) return alternative.enum === undefined ? [path] : [];
    return [
      ...Object.entries(properties).flatMap(([key, field]) => stringFields(field, [...path, key])),
      ...(items === undefined ? [] : stringFields(items, [...path, 0])),
      ...(typeof values === "object" ? [[...path, ANY_KEY], ...stringFields(values, [...path, ANY_VALUE])] : []),
    ];
  });
}

/** A copy of `document` with `text` at `path`. Missing lists and maps are created. */
export function withText(document: unknown, [step, ...rest]: FieldPath, text: string): unknown {
  if (step === undefined) return text;
  if (step === 0) {
    const [first, ...others] = Array.isArray(document) ? document : [];
    return [withText(first, rest, text), ...others];
  }
  const fields = isFields(document) ? document : {};
  const [firstKey = "key"] = Object.keys(fields);
  if (step === ANY_KEY) return { [text]: fields[firstKey] ?? "value" };
  const key = step === ANY_VALUE ? firstKey : step;
  return { ...fields, [key]: withText(fields[key], rest, text) };
}
