/**
 * A run's redactions.json: the secrets that its evidence quotes. With it, a later `report` or `pack` redacts the value
 * of a variable that it does not have. A secret that nothing printed is not stored.
 */

import { createReadStream, existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { z } from "zod";
import { replaceFile } from "../../env/node/replace-file.ts";
import { addSecrets, addSecretsOfPlan, secretsQuotedIn } from "../secrets/known.ts";
import { requireConfined } from "./confined-path.ts";
import { RunFileError } from "./run-file-error.ts";
import { RUN_FILES, readPlan } from "./run-files.ts";

/** Reports quote nothing beyond this part of a log. */
export const LOG_READ_MAX_BYTES: number = 256 * 1024 * 1024;
const STORED = z.object({ format: z.literal(1), quoted: z.array(z.string()) });

export class QuotedSecrets {
  readonly #quoted = new Set<string>();

  /** Saves a new secret in `output`, which is plain data, at once, because the run may be killed. */
  addOutput(folder: string, output: unknown): void {
    const before = this.#quoted.size;
    this.#search(output);
    try {
      if (this.#quoted.size > before) this.#save(folder);
    } catch {
      // `finish` tries again, and reports the error.
    }
  }

  /** Searches the last of the run's evidence, and its logs. Rejects with system errors. */
  async finish(folder: string, evidence: unknown): Promise<void> {
    this.#search(evidence);
    const logs = join(folder, RUN_FILES.logs);
    const entries = existsSync(logs) ? readdirSync(logs, { withFileTypes: true }) : [];
    for (const { name } of entries.filter((entry) => entry.isFile())) {
      const input = createReadStream(join(logs, name), { end: LOG_READ_MAX_BYTES });
      for await (const line of createInterface({ input })) this.#search(line);
    }
    if (this.#quoted.size > 0) this.#save(folder);
  }

  #search(value: unknown): void {
    if (typeof value === "string") for (const secret of secretsQuotedIn(value)) this.#quoted.add(secret);
    else if (typeof value === "object" && value !== null) for (const field of Object.values(value)) this.#search(field);
  }

  #save(folder: string): void {
    const text = JSON.stringify({ format: 1, quoted: [...this.#quoted] });
    replaceFile(join(folder, RUN_FILES.redactions), `${text}\n`);
  }
}

/** Makes the secrets of a run folder known to `redact`. Throws `RunFileError` and system errors. */
export function addSecretsOfRun(folder: string): void {
  if (existsSync(join(folder, RUN_FILES.plan))) addSecretsOfPlan(readPlan(folder));
  addQuotedSecrets(folder);
}

/** Like `addSecretsOfRun`, for a caller that reads the plan itself. */
export function addQuotedSecrets(folder: string): void {
  const path = requireConfined(folder, RUN_FILES.redactions);
  if (!existsSync(path)) return;
  const text = readFileSync(path, "utf8");
  try {
    addSecrets(STORED.parse(JSON.parse(text)).quoted);
  } catch {
    // A parser's message could quote a secret.
    throw new RunFileError(`${path} is damaged, so the run's secrets cannot be redacted`);
  }
}
