/** `faultline plans`: lists the built-in plans, which `faultline run` accepts by name. */
import type { Command } from "commander";
import { planLines, shippedPlans } from "../harness/plan/shipped.ts";
import { print } from "./shared/print.ts";

export function addPlans(program: Command): void {
  program
    .command("plans")
    .option("--json", "print the list as JSON")
    .action(async (options: { readonly json?: true }) => {
      const plans = shippedPlans();
      await print(options.json ? JSON.stringify(plans, null, 2) : planLines(plans));
    });
}
