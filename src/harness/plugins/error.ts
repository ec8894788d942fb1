/** The error for a plugin that cannot be loaded or misbehaves before a run. */
import { PlanError } from "../plan/error.ts";

/** Like an invalid plan, it is the user's to fix: one line, and exit code 64. */
export class PluginError extends PlanError {}

/** The first line of whatever a plugin threw. */
export function messageOf(thrown: unknown): string {
  return (thrown instanceof Error ? thrown.message : String(thrown)).split("\n", 1)[0] as string;
}
