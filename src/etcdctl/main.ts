#!/usr/bin/env node
/** The entry point of `etcdctl-ts`. */
import { runEtcdctl } from "./node.ts";

// Exit quietly when the reader closes the pipe, as in `etcdctl-ts get ... | head`.
process.stdout.on("error", () => process.exit(0));

await runEtcdctl("etcdctl", process.argv.slice(2));
