/** `faultline plans`: lists the built-in plans by use. `faultline run` accepts them by name. */

import { shippedPlans } from "../harness/plan/shipped.ts";
import { groupPlans } from "../harness/plan/shipped-groups.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { blockLines, terminalWidth } from "./shared/layout.ts";
import { jsonOption } from "./shared/options.ts";
import { commandText } from "./shared/program-text.ts";

export const PLANS: Command = defineCommand({
  name: "plans",
  options: { json: jsonOption("print the list as JSON") },
  async run() {
    const all = shippedPlans();
    const groups = groupPlans(all);
    const sections = groups.map(({ title, plans }) => {
      const facts = plans.map(({ name, description }) => [name, description] as const);
      return [`${title}:`, ...blockLines({ facts }, terminalWidth())].join("\n");
    });
    // The list is longer than a screen, so its end says again where to start.
    const start = `Run a plan by its name. Start with: ${commandText(["run", "quickstart"])}`;
    return {
      text: [...sections, start].join("\n\n"),
      json: all.map((plan) => ({ ...plan, group: groups.find(({ plans }) => plans.includes(plan))?.name })),
    };
  },
});
