/** `faultline plans`: lists the built-in plans by use. `faultline run` accepts them by name. */

import { commandText } from "../harness/invocation.ts";
import { plural } from "../harness/model/format.ts";
import { shippedPlans } from "../harness/plan/shipped.ts";
import { BUG_GROUP, groupPlans, plansIn } from "../harness/plan/shipped-groups.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { blockLines, terminalWidth } from "./shared/layout.ts";
import { toggle } from "./shared/option.ts";
import { jsonOption } from "./shared/options.ts";
import { thisInvocation } from "./shared/this-invocation.ts";

export const PLANS: Command = defineCommand({
  name: "plans",
  options: {
    bugs: toggle("list the plans that reproduce known bugs, instead of the others"),
    json: jsonOption("print all plans as JSON"),
  },
  async run({ bugs = false }) {
    const all = shippedPlans();
    const groups = groupPlans(all);
    const shown = groups.filter(({ name }) => (name === BUG_GROUP.name) === bugs);
    const sections = shown.map(({ title, plans }) => {
      const facts = plans.map(({ name, description }) => [name, description] as const);
      return [`${title}:`, ...blockLines({ facts }, terminalWidth())].join("\n");
    });
    // The list is longer than a screen, so its end says again where to start.
    const start = [
      `${plural(plansIn(BUG_GROUP, all).length, "more plan")} reproduce known bugs: ${commandText(thisInvocation(), ["plans", "--bugs"])}`,
      `Run a plan by its name. Start with: ${commandText(thisInvocation(), ["run", "read-heavy"])}`,
    ].join("\n");
    return {
      text: [...sections, ...(bugs ? [] : [start])].join("\n\n"),
      json: all.map((plan) => ({ ...plan, group: groups.find(({ plans }) => plans.includes(plan))?.name })),
    };
  },
});
