/** `faultline schema plan|suite|target`: prints a JSON Schema, for completion and validation in editors. */

import type { Command } from "commander";
import { planJsonSchema } from "../harness/plan/plan.ts";
import type { Registry } from "../harness/registry.ts";
import { suiteJsonSchema } from "../harness/suite/schema.ts";
import { targetJsonSchema } from "../harness/targets/file/schema.ts";
import { addPluginOption, type PluginOptions, registryOf } from "./shared/plugin-options.ts";
import { print } from "./shared/print.ts";

const SCHEMAS: ReadonlyMap<string, (registry: Registry) => object> = new Map([
  ["plan", planJsonSchema],
  ["suite", suiteJsonSchema],
  ["target", targetJsonSchema],
]);

export function addSchema(program: Command): void {
  const known = [...SCHEMAS.keys()].join(", ");
  addPluginOption(program.command("schema"))
    .argument("<what>", known)
    .action(async (what: string, options: PluginOptions, command: Command) => {
      const schema = SCHEMAS.get(what);
      if (schema === undefined) return command.error(`error: unknown schema "${what}"; expected one of: ${known}`);
      await print(JSON.stringify(schema(await registryOf(options)), null, 2));
    });
}
