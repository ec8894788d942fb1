/**
 * The one instance of faultline's bundle in a thread. The command, the library and the plugins of either all get their
 * code from here, so they share its classes and its state.
 */
import * as appErrors from "../client/app/errors.ts";
import * as clientErrors from "../client/errors.ts";
import * as status from "../grpc/status.ts";
import { runBundle, type SharedModules } from "./run.ts";

/** The modules that can be loaded from the bundle, relative to src. Each runs only the code that it imports. */
export const ENTRIES = {
  command: "commands/program.ts",
  library: "index.ts",
  loadPod: "harness/worker/remote-run/load-pod.ts",
} as const;
export type Entry = keyof typeof ENTRIES;

/** What the bundle exports: a function that returns the exports of each entry. */
export type Entries = Readonly<Record<Entry, () => object>>;

/**
 * `faultline/client` consists of ordinary modules, so that an application can bundle it. The harness has a copy of the
 * client, because loading those hundred modules would add a fifth to every start. Only the classes of errors must be
 * the same on both sides, so the bundle uses these modules in place of its own.
 */
export const SHARED: SharedModules = {
  "client/app/errors.ts": appErrors,
  "client/errors.ts": clientErrors,
  "grpc/status.ts": status,
};

let entries: Entries | undefined;

/** Returns the exports of an entry. */
export function loadEntry(entry: Entry): object {
  entries ??= runBundle("faultline", SHARED) as Entries;
  return entries[entry]();
}
