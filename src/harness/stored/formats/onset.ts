/** The formats of what a suite run stores about the commits behind its failures. */
import { z } from "zod";
import type { BisectCommands, CommitLog, Onset, SlowerFunction, SuiteBisection } from "../../model/onset.ts";
import { type Format, format, number, text, texts, timestamp } from "./format.ts";
import { FAILURE } from "./shared.ts";

const tested = z.object({ commit: text, startedAt: timestamp.optional(), dirtyTree: text.optional() });
const commit = z.object({ id: text, subject: text, author: text });
const range = z.union([
  z.object({
    kind: z.enum(["ancestor", "diverged"]),
    from: text,
    count: number,
    isCut: z.literal(true).optional(),
    commits: z.array(commit),
  }),
  z.object({ kind: z.enum(["same", "older", "gone", "shallow", "distant"]) }),
]);

export const ONSET: Format<Onset> = format(
  z.object({
    subject: text,
    metric: text.optional(),
    isPaired: z.literal(true).optional(),
    repository: text,
    good: tested.optional(),
    bad: tested,
    range: range.optional(),
    mayBeOlder: z.literal(true).optional(),
    hasPlanChanged: z.literal(true).optional(),
    isReported: z.literal(true).optional(),
    seenBefore: timestamp.optional(),
    bisect: text.optional(),
  }),
);

export const COMMIT_LOG: Format<CommitLog> = format(
  z.object({ target: text, commits: z.array(commit.extend({ parents: texts })), shallow: texts }),
);

export const BISECT_COMMANDS: Format<BisectCommands> = format(
  z.object({
    run: text.optional(),
    paired: z.object({ command: text, metrics: texts }).optional(),
    findings: z.array(z.object({ failure: FAILURE, command: text })).optional(),
  }),
);

export const SUITE_BISECTION: Format<SuiteBisection> = format(z.object({ subject: text, command: text, args: texts }));

export const SLOWER_FUNCTION: Format<SlowerFunction> = format(
  z.object({ name: text, place: text, caller: text.nullable(), aNs: number, bNs: number }),
);
