/**
 * Validates stored JSON. A format accepts what any release wrote, and lets unknown fields through, so that a value
 * opens whole.
 */
import { z } from "zod";
import { isInnerPath } from "../confined-path.ts";
import { RunFileError } from "../run-file-error.ts";

/** A type without `readonly`, and with `undefined` in place of `?`, so that a missing optional field is a mismatch. */
type Fields<Value> = Value extends readonly (infer Item)[]
  ? Fields<Item>[]
  : Value extends object
    ? { [Key in keyof Required<Value>]: Fields<Value[Key & keyof Value]> }
    : Value;

/** Exists only for the compiler. As both a parameter and a result, `Shape` must match in both directions. */
interface Matching<Shape> {
  readonly matches?: (shape: Shape) => Shape;
}

/**
 * The schema of a stored type. It compiles only if it has exactly the fields and variants of `Value`, so a change to
 * the model cannot leave a field unchecked, or make faultline refuse its own files.
 */
export type Format<Value> = z.ZodType<Value> & Matching<Fields<Value>>;

export function format<Value>(schema: z.ZodType<Value>): z.ZodType<never> & Matching<Fields<Value>> {
  return schema as z.ZodType<never>;
}

export const text: z.ZodString = z.string();
export const texts: z.ZodArray<z.ZodString> = z.array(text);
/** JSON stores NaN and the infinities as null, such as the rate of a phase that was interrupted at its start. */
export const number = z.number().nullable() as z.ZodType<number>;
export const numbers: z.ZodType<number[]> = z.array(number);
export const timestamp: z.ZodString = text.refine((value) => !Number.isNaN(Date.parse(value)), "expected a time");
export const innerPath: z.ZodString = text.refine(isInnerPath, "expected a path inside the folder");
export const fileName: z.ZodString = innerPath.refine((value) => !value.includes("/"), "expected a file name");

/** Parses and validates JSON. Throws `RunFileError` with one line, which starts with `where` and names the field. */
export function parseStored<Value>(json: string, schema: z.ZodType<Value>, where: string): Value {
  const fail = (problem: string): never => {
    throw new RunFileError(`${where} is damaged: ${problem.replace(/\s+/g, " ")}`);
  };
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch (error) {
    fail((error as Error).message);
  }
  const issue = schema.safeParse(value).error?.issues[0];
  // The schema's own result would lack the unknown fields.
  if (issue === undefined) return value as Value;
  const problem = issue.message.replace(/^Invalid \w+: /, "");
  return fail(issue.path.length === 0 ? problem : `${issue.path.join(".")}: ${problem}`);
}

/** Parses a line of an append-only file. Null if it is invalid: torn by a crash, damaged, or in a newer format. */
export function parseAppended<Value>(line: string, schema: z.ZodType<Value>): Value | null {
  try {
    return parseStored(line, schema, "the line");
  } catch (error) {
    if (error instanceof RunFileError) return null;
    throw error;
  }
}
