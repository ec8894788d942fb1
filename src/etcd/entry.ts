/** Entry point of `etcd-ts`: runs the server, or a `snapshot` subcommand. */
import { exitAfterOutput } from "../env/node/exit.ts";
import { serve } from "./server/process.ts";

const args = process.argv.slice(2);
// The `snapshot` subcommands are those of etcdctl and etcdutl. They are imported lazily, since the server does not need
// them.
if (args[0] === "snapshot")
  void import("../etcdctl/node.ts").then(({ runEtcdctl: runHere }) => runHere("etcd-ts", args)).then(exitAfterOutput);
else serve(args, process.env);
