/** The options of the commands that can connect to an external cluster. */
import type { Command } from "commander";

export function addAccessOptions(command: Command): Command {
  return command
    .option("--cacert <file>", "CA bundle for verifying https endpoints")
    .option("--cert <file>", "client certificate for https endpoints")
    .option("--key <file>", "private key of the client certificate")
    .option("--user <name[:password]>", "user for endpoints with auth enabled (default password: $ETCDCTL_PASSWORD)")
    .option("--yes", "confirm sending load to endpoints on other machines")
    .option("--disposable <name>", "confirm that faults may stop and destroy the running cluster of this target file");
}
