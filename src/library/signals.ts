/** Keeps members from outliving a program that is ended by a signal which it does not handle. */
import type { StopSignal } from "../harness/model/events.ts";
import { SIGNAL_EXITS } from "../harness/model/exit.ts";

let holders = 0;

/**
 * Exits with the signal's usual code unless the application handles it. Node's default action would skip the `exit`
 * listeners that kill the members.
 */
function exitIfUnhandled(signal: NodeJS.Signals): void {
  if (process.listenerCount(signal) === 1) process.exit(SIGNAL_EXITS[signal as StopSignal]);
}

/** Installs the handlers, and returns a function to call once when the members have stopped. */
export function guardSignals(): () => void {
  const signals = Object.keys(SIGNAL_EXITS) as StopSignal[];
  // Run first, so that `exitIfUnhandled` still counts an application's `once` listener before Node removes it.
  if (holders++ === 0) for (const signal of signals) process.prependListener(signal, exitIfUnhandled);
  return () => {
    if (--holders === 0) for (const signal of signals) process.off(signal, exitIfUnhandled);
  };
}
