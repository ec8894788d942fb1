/** Runs commands in the test's own process, which saves a start for each command line that needs no cluster. */
import { runProgram } from "../../src/commands/program.ts";
import type { CommandResult } from "./faultline.ts";

type Printed = Omit<CommandResult, "signal">;

/** Like `faultline`. Calls must not overlap, since they share the standard streams. */
export function faultlineInProcess(...args: readonly string[]): Promise<Printed> {
  return printedBy(() => runProgram(args));
}

/** Captures what `command` prints until it resolves with its exit code. */
export async function printedBy(command: () => Promise<number>): Promise<Printed> {
  const printed = { stdout: "", stderr: "" };
  const restorers = (["stdout", "stderr"] as const).map((name) => {
    const stream = process[name];
    const { write, isTTY } = stream;
    const capture = (chunk: string | Uint8Array, done?: (error: null) => void): boolean => {
      // The test runner reports through the same stream, in bytes.
      if (typeof chunk !== "string") return write.call(stream, chunk, undefined, done);
      printed[name] += chunk;
      done?.(null);
      return true;
    };
    // On a terminal, the help would be wrapped to its width.
    Object.assign(stream, { write: capture, isTTY: false });
    return () => Object.assign(stream, { write, isTTY });
  });
  try {
    return { code: await command(), ...printed };
  } finally {
    for (const restore of restorers) restore();
  }
}
