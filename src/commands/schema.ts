/** `faultline schema plan|suite|target`: prints a JSON Schema, for completion and validation in editors. */

import { planJsonSchema } from "../harness/plan/plan.ts";
import type { Registry } from "../harness/registry.ts";
import { suiteJsonSchema } from "../harness/suite/file/schema.ts";
import { targetJsonSchema } from "../harness/targets/file/schema.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { CommandError } from "./shared/exit.ts";
import { argument } from "./shared/option.ts";
import { PLUGIN_OPTIONS, registryOf } from "./shared/plugin-options.ts";

export const SCHEMAS: ReadonlyMap<string, (registry: Registry) => object> = new Map([
  ["plan", planJsonSchema],
  ["suite", suiteJsonSchema],
  ["target", targetJsonSchema],
]);

const KNOWN = [...SCHEMAS.keys()].join(", ");

export const SCHEMA: Command = defineCommand({
  name: "schema",
  options: { what: argument("<what>", `the kind of file: ${KNOWN}`), plugin: PLUGIN_OPTIONS.plugin },
  async run(options) {
    const schema = SCHEMAS.get(options.what);
    if (schema === undefined)
      throw new CommandError(
        `faultline: unknown schema "${options.what.replaceAll("\n", " ")}"; expected one of: ${KNOWN}`,
      );
    return { text: JSON.stringify(schema(await registryOf(options)), null, 2) };
  },
});
