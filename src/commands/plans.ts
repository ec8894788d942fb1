/** `faultline plans`: lists the built-in plans, which `faultline run` accepts by name. */

import { planLines, shippedPlans } from "../harness/plan/shipped.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { jsonOption } from "./shared/options.ts";

export const PLANS: Command = defineCommand({
  name: "plans",
  options: { json: jsonOption("print the list as JSON") },
  async run() {
    const plans = shippedPlans();
    return { text: planLines(plans), json: plans };
  },
});
