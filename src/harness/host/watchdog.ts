/**
 * Ends what this process has started if it dies without doing so, as after SIGKILL. The watchdog is a shell that blocks
 * on a pipe from this process, which the kernel closes however the process ends. It starts Node (watchdog-main.ts) only
 * if something is left then, so a normal run pays for one sleeping shell.
 *
 * Linux's parent-death signal would miss grandchildren and containers, and macOS has none. A frozen member cannot watch
 * its parent itself.
 */
import { type ChildProcess, spawn } from "node:child_process";
import type { Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { thisProcess } from "./owner.ts";
import { type ProcessIdentity, processStart } from "./pid.ts";

type Cleanup =
  /** Kills the leader of a process group, with the group, its descendants and its family (family.ts). */
  | ({ readonly kind: "tree"; readonly family?: string | undefined } & ProcessIdentity)
  /** Kills only the process. For a child faultline, whose own watchdog must survive to do the rest. */
  | ({ readonly kind: "process" } & ProcessIdentity)
  /** Removes a temporary folder. */
  | { readonly kind: "folder"; readonly path: string }
  /** Runs Node with these arguments. */
  | { readonly kind: "script"; readonly args: readonly string[] };

/** The argument of watchdog-main.ts, as JSON. */
export interface WatchdogOrders {
  readonly harness: ProcessIdentity;
  readonly cleanups: readonly Cleanup[];
}

/** Each complete line replaces the orders before it, and an empty one cancels them. The shell never evaluates them. */
const SCRIPT = 'orders=; while IFS= read -r line; do orders=$line; done; [ -z "$orders" ] || exec "$@" "$orders"';

const pending = new Set<Cleanup>();
let pipe: Socket | null = null;

/** Has the watchdog carry out `cleanup` when this process dies. Returns a function that cancels that. */
export function ifKilled(cleanup: Cleanup): () => void {
  pending.add(cleanup);
  sendOrders();
  return () => {
    if (pending.delete(cleanup)) sendOrders();
  };
}

/** Has the watchdog kill a child that was just spawned, if this process dies before it. */
export function watchChild(child: ChildProcess, kind: "tree" | "process"): void {
  const { pid } = child;
  const start = pid === undefined ? null : processStart(pid);
  if (pid !== undefined && start !== null) child.once("close", ifKilled({ kind, pid, start }));
}

function sendOrders(): void {
  const orders: WatchdogOrders = { harness: thisProcess(), cleanups: [...pending] };
  pipe ??= startWatchdog();
  pipe?.write(pending.size === 0 ? "\n" : `${JSON.stringify(orders)}\n`);
}

/** Returns null if the shell cannot start. The next run's sweep then remains as the only cleanup. */
function startWatchdog(): Socket | null {
  const main = fileURLToPath(new URL("./watchdog-main.js", import.meta.url));
  const shell = spawn("/bin/sh", ["-c", SCRIPT, "faultline-watchdog", process.execPath, main], {
    // In a session of its own, it survives a signal to this process's whole group.
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
    // An option such as --inspect-brk would keep the cleanup from running.
    env: { ...process.env, NODE_OPTIONS: "" },
  });
  shell.on("error", () => undefined);
  if (shell.pid === undefined) return null;
  // The next orders start a replacement.
  shell.once("exit", () => {
    pipe = null;
  });
  shell.unref();
  return (shell.stdin as Socket).on("error", () => undefined).unref();
}
