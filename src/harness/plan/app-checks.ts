/** The schema of the keys that tell an application's checks what to expect. */
import { z } from "zod";
import type { AppChecks, LinePattern } from "../model/app-checks.ts";
import { commandLine } from "./commands.ts";
import { duration, durationOrZero } from "./duration.ts";

const TEXT_MAX_LENGTH = 4096;
const text = z.string().min(1).max(TEXT_MAX_LENGTH);

const expression = text.superRefine((source, context) => {
  try {
    new RegExp(source);
  } catch (error) {
    context.addIssue({ code: "custom", message: (error as Error).message });
  }
});

const pattern = z.union([
  expression,
  z.record(text, expression).refine((fields) => Object.keys(fields).length > 0, "requires at least one field"),
]);

/** Whether a line that matches can have the field. That of a JSON line need not be in the pattern. */
function provides(line: LinePattern | undefined, field: string): boolean {
  return typeof line !== "string" || line.includes(`(?<${field}>`);
}

const leads = z
  .strictObject({
    from: pattern.describe(
      "The line that begins a hold: a regular expression, or a map from fields of a JSON line to such.",
    ),
    until: pattern.describe("The line that ends a hold. An exit always does.").optional(),
    token: text.describe("The named group or JSON field of `from` that has the fencing token, an integer.").optional(),
    stepDown: durationOrZero
      .describe("How long a former holder may go on. Default: one TTL after a revocation, otherwise 2s.")
      .optional(),
    within: duration.prefault("30s").describe("How long there may be no holder while no fault is active."),
    outputDelay: durationOrZero.prefault("500ms").describe("How long after the event its line may arrive."),
  })
  .refine(({ from, token }) => token === undefined || provides(from, token), {
    path: ["token"],
    message: "`from` has no group of this name; write (?<NAME>\\d+)",
  })
  .transform(({ stepDown, within, outputDelay, ...lines }) => ({
    ...lines,
    ...(stepDown === undefined ? {} : { stepDownMs: stepDown }),
    withinMs: within,
    outputDelayMs: outputDelay,
  }));

const keyLine = pattern.refine((line) => provides(line, "key"), "requires a group (?<key>...)");

const view = z
  .strictObject({
    prefix: text.describe("The keys that each instance copies."),
    put: keyLine.describe("A line with the groups or fields `key` and, optionally, `value`.").optional(),
    delete: keyLine.describe("A line with the group or field `key`.").optional(),
    snapshot: pattern
      .describe("A line that replaces the view with its JSON object `entries`, or empties it.")
      .optional(),
    within: duration.prefault("30s").describe("How long after the load the view may differ from the store."),
  })
  .refine(({ put, snapshot }) => put !== undefined || snapshot !== undefined, "requires `put` or `snapshot`")
  .transform(({ within, ...lines }) => ({ ...lines, withinMs: within }));

export const appCheckFields: {
  readonly [Key in keyof AppChecks]-?: z.ZodOptional<z.ZodType<NonNullable<AppChecks[Key]>>>;
} = {
  leads: leads.describe("How an instance reports that it holds the lock or leadership.").optional(),
  view: view.describe("How an instance reports its copy of some keys.").optional(),
  keys: text.describe("The prefix of the keys whose changes the report shows. Default: that of `view`.").optional(),
  exits: z
    .array(z.int().min(0).max(255))
    .max(256)
    .describe("The codes with which an instance may exit. Default: 0, and with `leads` any up to 30s after a fault.")
    .optional(),
  finishWithin: duration
    .describe(
      "For a job such as a test suite: each instance must outlast the start of every fault, and exit this soon after the load.",
    )
    .optional(),
  verify: commandLine
    .describe("A command that must exit with 0 within a minute. It runs after the load, while the instances are up.")
    .optional(),
};
