/** The message for an unexpected exception. */

import { openFilesText } from "../harness/host/open-files.ts";
import { EXIT, isFullDisk } from "../harness/model/exit.ts";

/** How an exception that nothing caught ends the command. A full disk can fail any write, such as a log's. */
export function uncaughtFailure(error: unknown, argv: readonly string[]): [exitCode: number, message: string] {
  const openFiles = openFilesText(error);
  if (openFiles !== null) return [EXIT.environment, openFiles];
  return isFullDisk(error) ? [EXIT.environment, (error as Error).message] : [EXIT.bug, bugText(error, argv)];
}

/**
 * `argv` is the command line. A plugin runs in this process, and its unawaited promises and its timers fail outside any
 * call that faultline could wrap, so their errors cannot be told from faultline's own.
 */
export function bugText(error: unknown, argv: readonly string[]): string {
  const stack = error instanceof Error ? error.stack : String(error);
  return allowsPlugins(argv)
    ? `uncaught error in a plugin (such as a promise that it did not await) or in faultline: ${stack}`
    : `faultline has a bug: ${stack}`;
}

/** Whether the command line names a plugin, or allows those that a plan names. */
function allowsPlugins(argv: readonly string[]): boolean {
  return argv.some((argument) => /^--(plugin(=|$)|trust$)/.test(argument));
}
