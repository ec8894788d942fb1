/** `faultline fetch <namespace>`: ends a run on Kubernetes whose own command could not, and publishes its outcome. */
import type { Command } from "commander";
import { fetchRun } from "../../harness/run/kubernetes/fetch-run.ts";
import { CommandError } from "../shared/exit.ts";
import { addKubeConnectionOptions, type KubeOptions, kubernetesOptionsOf } from "../shared/kubernetes-options.ts";
import { addOutputOptions, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { resultOf } from "./result.ts";

interface FetchOptions extends KubeOptions, OutputOptions {
  readonly out: string;
}

export function addFetch(program: Command, exit: (code: number) => void): void {
  addKubeConnectionOptions(addOutputOptions(program.command("fetch")))
    .argument("<namespace>", "the run's namespace, such as faultline-0123456789ab")
    .option("--out <dir>", "directory in which to create the run folder", "reports")
    .option("--json", "print the metrics and verdict as JSON instead of the summary")
    .action(async (namespace: string, options: FetchOptions) => {
      if (!/^faultline-[0-9a-f]{12}$/.test(namespace))
        throw new CommandError(`${namespace} is not the namespace of a run: faultline- and twelve hexadecimal digits`);
      const kubernetes = kubernetesOptionsOf(options, true);
      const result = await withSeriesContext("stopping the run, and fetching its results so far", async (context) =>
        resultOf(
          await fetchRun(namespace, { ...context, kubernetes, reportsDir: options.out }),
          context.interruption.by,
        ),
      );
      exit(await publishResult(result, options));
    });
}
