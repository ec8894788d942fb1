/** The schema of the keys that tell an application's checks what to expect. */
import { z } from "zod";
import { commandLine } from "../../plan/commands.ts";
import { duration, durationOrZero } from "../../plan/duration.ts";
import type { AppChecks, LinePattern } from "../model/checks.ts";
import { RECOVERY_MARGIN_MS } from "../model/checks.ts";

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
      "The line that begins a hold: a regular expression, or a map from fields of a JSON line to regular expressions.",
    ),
    until: pattern.describe("The line that ends a hold. An exit always does.").optional(),
    token: text.describe("The named group or JSON field of `from` that has the fencing token, an integer.").optional(),
    lock: text
      .describe("The named group or JSON field of `from` and `until` that tells several locks apart.")
      .optional(),
    stepDown: durationOrZero
      .describe(
        "How long a former holder may go on. Default: one TTL after a revocation, 2s after a fault, an expiry or the loss of its key, and otherwise none.",
      )
      .optional(),
    within: duration
      .describe(
        "How long a lock that is not idle may have no holder while no fault is active. Default: its TTL plus 30s.",
      )
      .optional(),
    outputDelay: durationOrZero
      .prefault("500ms")
      .describe("How long after the event its line may arrive. It is added to every time limit of a lock."),
  })
  .refine(({ from, token }) => token === undefined || provides(from, token), {
    path: ["token"],
    message: "`from` has no group of this name; write (?<NAME>\\d+)",
  })
  .refine(({ from, lock }) => lock === undefined || provides(from, lock), {
    path: ["lock"],
    message: "`from` has no group of this name; write (?<NAME>\\S+)",
  })
  .transform(({ stepDown, within, outputDelay, ...lines }) => ({
    ...lines,
    ...(stepDown === undefined ? {} : { stepDownMs: stepDown }),
    withinMs: within ?? RECOVERY_MARGIN_MS,
    ...(within === undefined && { withinAddsTtl: true as const }),
    outputDelayMs: outputDelay,
  }));

const keyLine = pattern.refine((line) => provides(line, "key"), "requires a group (?<key>...)");

const writes = z
  .strictObject({
    key: text
      .refine((key) => key.includes("{n}"), "requires {n}, because an overwritten key hides a missed change")
      .describe("The key to put, with the prefix. `{n}` is the number of the write."),
    value: z.string().max(TEXT_MAX_LENGTH).default("{n}").describe("The value, which may have `{n}` too."),
    every: duration.prefault("200ms").describe("The pause between two writes."),
    deletes: z
      .boolean()
      .default(false)
      .describe("Deletes some of the keys again, which finds a cache that merges a reload into its old keys."),
  })
  .transform(({ every, ...rest }) => ({ ...rest, everyMs: every }));

const view = z
  .strictObject({
    prefix: text.describe("The keys that each instance copies."),
    put: keyLine.describe("A line with the groups or fields `key` and, optionally, `value`.").optional(),
    delete: keyLine.describe("A line with the group or field `key`.").optional(),
    snapshot: pattern
      .describe("A line that replaces the view with its JSON object `entries`, or empties it.")
      .optional(),
    within: duration.prefault("30s").describe("How long after the load the view may differ from the store."),
    maxLag: duration
      .describe("How long a key may differ while no fault affects the instance. Default: over 2s is a warning.")
      .optional(),
    writes: writes.describe("The keys that faultline writes under the prefix. Default: none.").optional(),
  })
  .refine(({ put, snapshot }) => put !== undefined || snapshot !== undefined, "requires `put` or `snapshot`")
  .refine(({ prefix, writes }) => writes === undefined || writes.key.startsWith(prefix), {
    path: ["writes", "key"],
    message: "must start with `view.prefix`",
  })
  .transform(({ within, maxLag, ...lines }) => ({
    ...lines,
    withinMs: within,
    ...(maxLag === undefined ? {} : { maxLagMs: maxLag }),
  }));

const probe = z
  .strictObject({
    command: commandLine.describe(
      "Prints the state of an instance and exits with 0. It has that instance's placeholders.",
    ),
    every: duration.prefault("500ms").describe("The pause between two probes of an instance."),
    timeout: duration.prefault("5s").describe("How long one probe may take."),
  })
  .transform(({ command, every, timeout }) => ({ command, everyMs: every, timeoutMs: timeout }));

const ready = z
  .strictObject({
    line: pattern.describe("The line that an instance prints when it is ready.").optional(),
    command: commandLine.describe("A command that is repeated for each instance until it exits with 0.").optional(),
    within: duration.prefault("1m").describe("How long an instance may take."),
  })
  .refine(
    ({ line, command }) => (line === undefined) !== (command === undefined),
    "requires exactly one of `line` and `command`",
  )
  .transform(({ within, ...condition }) => ({ ...condition, withinMs: within }));

const verify = z
  .strictObject({
    command: commandLine.describe("The program and its arguments, with placeholders."),
    each: z.boolean().default(false).describe("Whether it runs for each instance, rather than for the first."),
    within: duration.describe("For how long it is repeated until it exits with 0. Default: it runs once.").optional(),
  })
  .transform(({ within, ...rest }) => ({ ...rest, ...(within === undefined ? {} : { withinMs: within }) }));

export const appCheckFields: {
  readonly [Key in keyof AppChecks]-?: z.ZodOptional<z.ZodType<NonNullable<AppChecks[Key]>>>;
} = {
  leads: leads.describe("How an instance reports that it holds the lock or leadership.").optional(),
  view: view.describe("How an instance reports its copy of some keys.").optional(),
  keys: text.describe("The prefix of the keys whose changes the report shows. Default: that of `view`.").optional(),
  exits: z
    .array(z.int().min(0).max(255))
    .max(256)
    .describe(
      "The codes with which an instance may exit. Default: 0, and with `leads` any up to one TTL plus 30s after a fault.",
    )
    .optional(),
  finishWithin: duration
    .describe(
      "For a job such as a test suite: each instance must outlast the start of every fault, and exit this soon after the load.",
    )
    .optional(),
  probe: probe
    .describe("A repeated command whose lines `leads` and `view` match in place of the instance's.")
    .optional(),
  ready: ready.describe("What the first phase waits for. Default: it starts with the instances.").optional(),
  verify: z
    .union([commandLine, verify])
    .describe("A command that must exit with 0 within a minute. It runs after the load, while the instances are up.")
    .optional(),
};
