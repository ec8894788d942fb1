/** The key `failOnLog`, which plans and target files share. */
import { z } from "zod";
import { isFileTarget, type Plan } from "../model/plan.ts";

const PATTERNS_MAX = 20;
const PATTERN_MAX_LENGTH = 500;

const pattern = z
  .string()
  .max(PATTERN_MAX_LENGTH)
  .superRefine((source, context) => {
    const message = whyInvalid(source);
    if (message !== null) context.addIssue({ code: "custom", message });
  });

export const logPatterns: z.ZodType<string[]> = z
  .array(pattern)
  .max(PATTERNS_MAX)
  .describe("Regular expressions. A line in the store's logs that matches one fails the run, as a crash does.");

/** The patterns of the plan and of its target file. */
export function logPatternsOf({ target, failOnLog = [] }: Pick<Plan, "target" | "failOnLog">): readonly string[] {
  return [...new Set([...failOnLog, ...((isFileTarget(target) && target.failOnLog) || [])])];
}

function whyInvalid(source: string): string | null {
  try {
    return new RegExp(source).test("") ? "matches an empty line, so it would fail every run" : null;
  } catch (error) {
    return (error as Error).message;
  }
}
