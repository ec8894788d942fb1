/** The error for a plugin that cannot be loaded or misbehaves before a run. */
import { PlanError } from "../plan/error.ts";

/** A plugin cannot be loaded or misbehaves. As for an invalid plan, the message is one line and the exit code is 64. */
export class PluginError extends PlanError {}

/** The first line of whatever a plugin threw. */
export function messageOf(thrown: unknown): string {
  return (thrown instanceof Error ? thrown.message : String(thrown)).split("\n", 1)[0] as string;
}
