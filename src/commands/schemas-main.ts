/**
 * The step of `npm run build` that writes the JSON Schemas of the built-in kinds as files, for editors, and the plan's
 * schema as the library's type declarations.
 */

import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { exitAfterOutput } from "../env/node/exit.ts";
import { replaceFile } from "../env/node/replace-file.ts";
import { planDeclarations } from "../harness/plan/declarations.ts";
import { planFileSchema } from "../harness/plan/plan.ts";
import { BUILT_IN } from "../harness/registry.ts";
import { SCHEMAS } from "./schema.ts";
import { schemaFile } from "./shared/schema-files.ts";

for (const [name, schemaOf] of SCHEMAS) {
  const file = schemaFile(name);
  mkdirSync(dirname(file), { recursive: true });
  replaceFile(file, `${JSON.stringify(schemaOf(BUILT_IN), null, 2)}\n`);
}
replaceFile(join(import.meta.dirname, "../library/plan-input.d.ts"), planDeclarations(planFileSchema(BUILT_IN)));
await exitAfterOutput();
