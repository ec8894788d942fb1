/** `faultline kinds`: lists what a plan can name, including what plugins add. */
import type { Command } from "commander";
import { planLines } from "../harness/plan/shipped.ts";
import { addPluginOption, type PluginOptions, registryOf } from "./shared/plugin-options.ts";
import { print } from "./shared/print.ts";

export function addKinds(program: Command): void {
  addPluginOption(program.command("kinds")).action(async (options: PluginOptions) => {
    const { targets, faults, workloads, checks } = await registryOf(options);
    const sections = Object.entries({ targets, faults, workloads, checks }).map(
      ([title, kinds]) => `${title}\n${planLines(kinds)}`,
    );
    await print([...sections, "`faultline schema plan` prints their settings."].join("\n\n"));
  });
}
