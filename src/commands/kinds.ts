/** `faultline kinds`: lists what a plan can name, including what plugins add. */

import { planLines } from "../harness/plan/shipped.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { PLUGIN_OPTIONS, registryOf } from "./shared/plugin-options.ts";

/** Descriptions are also the text of the manual, whose links lead nowhere in a terminal. */
const MANUAL_LINK = /\[([^[\]\n]+)\]\((?:[\w-]+\.md)?#[\w-]+\)/g;

export const KINDS: Command = defineCommand({
  name: "kinds",
  options: { plugin: PLUGIN_OPTIONS.plugin },
  async run(options) {
    const { targets, faults, workloads, checks } = await registryOf(options);
    const sections = Object.entries({ targets, faults, workloads, checks }).map(
      ([title, kinds]) => `${title}\n${planLines(kinds).replaceAll(MANUAL_LINK, "$1")}`,
    );
    return { text: [...sections, "`faultline schema plan` prints their settings."].join("\n\n") };
  },
});
