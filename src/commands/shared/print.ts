/** Prints a command's result and detects write errors. */
import { EXIT } from "../../harness/model/exit.ts";
import { CommandError } from "./exit.ts";
import { printable } from "./printable.ts";

/**
 * Writes `text` to standard output and waits until it is flushed. A closed pipe (`| head`) is ignored. Any other error,
 * such as a full disk, rejects with `CommandError`, because a lost result must not look like a pass.
 */
export async function print(text: string): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const failed = (error: NodeJS.ErrnoException): void => {
      if (error.code === "EPIPE") resolve();
      else reject(new CommandError(`cannot write to standard output: ${error.message}`, EXIT.environment));
    };
    process.stdout.once("error", failed);
    process.stdout.write(`${printable(text)}\n`, (error) => {
      if (error != null) return failed(error);
      process.stdout.off("error", failed);
      resolve();
    });
  });
}
