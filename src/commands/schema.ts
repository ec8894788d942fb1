import type { Command } from "commander";
import { planJsonSchema } from "../harness/plan/plan.ts";
import { suiteJsonSchema } from "../harness/series/suite/schema.ts";
import { PLAN_KINDS } from "./shared/plan-file.ts";
import { print } from "./shared/print.ts";

const SCHEMAS: ReadonlyMap<string, () => object> = new Map([
  ["plan", () => planJsonSchema(PLAN_KINDS)],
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
