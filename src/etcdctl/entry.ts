/** The entry point of `etcdctl-ts`. */
import { exitAfterOutput, exitNow } from "../env/node/exit.ts";
import { runEtcdctl } from "./node.ts";

// Exit quietly when the reader closes the pipe, as in `etcdctl-ts get ... | head`.
process.stdout.on("error", () => exitNow(0));

// A command that never completes, because nothing is left to wait for, has not succeeded.
process.exitCode = 1;
void runEtcdctl("etcdctl", process.argv.slice(2)).then(exitAfterOutput);
