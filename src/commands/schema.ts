import type { Command } from "commander";
import { planJsonSchema } from "../harness/plan/plan.ts";
import { BUILT_IN } from "../harness/registry.ts";
import { suiteJsonSchema } from "../harness/series/suite/schema.ts";
import { print } from "./shared/print.ts";

const SCHEMAS: ReadonlyMap<string, () => object> = new Map([
  ["plan", () => planJsonSchema(BUILT_IN)],
  ["suite", suiteJsonSchema],
]);

/** `faultline schema plan`: for editors that complete and check YAML. */
export function addSchema(program: Command): void {
  const known = [...SCHEMAS.keys()].join(", ");
  program
    .command("schema")
    .argument("<what>", known)
    .action(async (what: string, _options: unknown, command: Command) => {
      const schema = SCHEMAS.get(what);
      if (schema === undefined) return command.error(`error: unknown schema "${what}"; there is: ${known}`);
      await print(JSON.stringify(schema(), null, 2));
    });
}
