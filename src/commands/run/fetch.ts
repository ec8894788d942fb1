/** `faultline fetch <namespace>`: ends a run on Kubernetes whose own command could not, and publishes its outcome. */

import { dirname } from "node:path";
import { commandText } from "../../harness/invocation.ts";
import { fetchRun } from "../../harness/worker/remote-run/fetch-run.ts";
import { type Command, defineCommand } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { KUBE_OPTIONS, kubernetesOptionsOf } from "../shared/kubernetes-options.ts";
import { OPEN } from "../shared/open-page.ts";
import { argument } from "../shared/option.ts";
import { outOption } from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { thisInvocation } from "../shared/this-invocation.ts";
import { resultOf } from "./result.ts";

export const FETCH: Command = defineCommand({
  name: "fetch",
  options: {
    namespace: argument("<namespace>", "the run's namespace, such as faultline-0123456789ab"),
    out: outOption("directory in which to create the run folder"),
    ...outputOptions("print the metrics and verdict as JSON instead of the summary"),
    open: OPEN,
    kubeContext: KUBE_OPTIONS.kubeContext,
    kubeconfig: KUBE_OPTIONS.kubeconfig,
    kubeRetryTimeout: KUBE_OPTIONS.kubeRetryTimeout,
  },
  async run({ namespace, ...options }) {
    if (!/^faultline-[0-9a-f]{12}$/.test(namespace))
      throw new CommandError(`${namespace} is not the namespace of a run: faultline- and twelve hexadecimal digits`);
    const kubernetes = kubernetesOptionsOf(options, true);
    return await withSeriesContext("stopping the run, and fetching its results so far", async (context) => {
      const result = await fetchRun(namespace, { ...context, kubernetes, reportsDir: options.out });
      // Another user may have started the run, so the command that it has recorded is not offered.
      const command = commandText(thisInvocation(), ["run", dirname(result.reportPath)]);
      return { ...resultOf(result, context.interruption.by), command };
    });
  },
});
