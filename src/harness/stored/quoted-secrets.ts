/**
 * A run's redactions.json: the secrets and withheld values that its evidence quotes. With it, a later `report` or
 * `pack` redacts the value of a variable or a file that it does not have. A secret that nothing printed is not stored.
 */

import { createHash } from "node:crypto";
import { createReadStream, existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { parse } from "yaml";
import { z } from "zod";
import { readText, TextError } from "../../base/text.ts";
import { PRIVATE_MODE } from "../../env/node/file-mode.ts";
import { replaceFile } from "../../env/node/replace-file.ts";
import type { AppRecord } from "../apps/model/checks.ts";
import { isSystemError } from "../model/exit.ts";
import { isFileTarget, type Plan } from "../model/plan.ts";
import type { PrintedValue } from "../secrets/file-values.ts";
import {
  addSecrets,
  addSecretsOfPlan,
  secretsQuotedIn,
  withheldQuotedIn,
  withholdIn,
  withholdPrinted,
  withholdPrintedIn,
  withholdQuoted,
  withholdStoredValues,
} from "../secrets/known.ts";
import { requireConfined } from "./confined-path.ts";
import { RunFileError } from "./run-file-error.ts";
import { hasAppRecords, RUN_FILES, readAppRecords, readPlan, readVerdict } from "./run-files.ts";

/** Reports quote nothing beyond this part of a log. */
export const LOG_READ_MAX_BYTES: number = 256 * 1024 * 1024;
const TARGET_FILE_MAX_BYTES = 2 ** 20;
const STORED = z.object({
  format: z.literal(1),
  quoted: z.array(z.string()),
  // Absent up to 0.9.0: see `withholdInTargetFile`.
  withheld: z.array(z.string()).optional(),
  // Absent up to 0.10.0, so only the recognized secrets of the applications' files are withheld for such a run.
  printed: z.array(z.object({ value: z.string(), before: z.string().optional() })).optional(),
});

export class QuotedSecrets {
  readonly #quoted = new Set<string>();
  readonly #withheld = new Set<string>();
  #printed: readonly PrintedValue[] = [];

  /** Withholds what the applications have printed of their files, and saves it as `addOutput` does. */
  addAppRecords(folder: string, records: readonly AppRecord[]): void {
    this.#savingNew(folder, () => {
      this.#printed = withholdPrintedIn(records);
      this.#search(records);
    });
  }

  /** Saves a new secret in `output`, which is plain data, at once, because the run may be killed. */
  addOutput(folder: string, output: unknown): void {
    this.#savingNew(folder, () => this.#search(output));
  }

  #savingNew(folder: string, search: () => void): void {
    const before = this.#count;
    search();
    try {
      if (this.#count > before) this.#save(folder);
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
    if (this.#count > 0) this.#save(folder);
  }

  get #count(): number {
    return this.#quoted.size + this.#withheld.size + this.#printed.length;
  }

  #search(value: unknown): void {
    if (typeof value === "string") {
      for (const secret of secretsQuotedIn(value)) this.#quoted.add(secret);
      for (const withheld of withheldQuotedIn(value)) this.#withheld.add(withheld);
    } else if (typeof value === "object" && value !== null)
      for (const field of Object.values(value)) this.#search(field);
  }

  #save(folder: string): void {
    const text = JSON.stringify({
      format: 1,
      quoted: [...this.#quoted],
      withheld: [...this.#withheld],
      printed: this.#printed,
    });
    replaceFile(join(folder, RUN_FILES.redactions), `${text}\n`, PRIVATE_MODE);
  }
}

/** Makes the secrets of a run folder known to `redact`. Throws `RunFileError` and system errors. */
export function addSecretsOfRun(folder: string): void {
  addQuotedSecrets(folder);
  if (existsSync(join(folder, RUN_FILES.plan))) {
    const plan = readPlan(folder);
    addSecretsOfPlan(plan);
    withholdInTargetFile(plan);
    if (hasAppRecords(folder) && existsSync(join(folder, RUN_FILES.verdict)))
      withholdStoredValues(plan, readAppRecords(folder, plan), readVerdict(folder));
  }
}

/**
 * Releases up to 0.9.0 did not store what the logs quote of a target file's commands, so those values can be withheld
 * only while that file is unchanged and in its place. The hash keeps someone else's run folder from naming any other
 * file.
 */
function withholdInTargetFile({ target }: Plan): void {
  if (!isFileTarget(target)) return;
  try {
    const stats = statSync(target.source);
    if (!stats.isFile() || stats.size > TARGET_FILE_MAX_BYTES) return;
    const text = readText(readFileSync(target.source));
    if (createHash("sha256").update(text).digest("hex") === target.sha256)
      withholdIn(parse(text, { merge: true }), JSON.stringify(target));
  } catch (error) {
    if (!isSystemError(error) && !(error instanceof TextError)) throw error;
  }
}

function addQuotedSecrets(folder: string): void {
  const path = requireConfined(folder, RUN_FILES.redactions);
  if (!existsSync(path)) return;
  const text = readFileSync(path, "utf8");
  try {
    const { quoted, withheld = [], printed = [] } = STORED.parse(JSON.parse(text));
    addSecrets(quoted);
    withholdQuoted(withheld);
    withholdPrinted(printed);
  } catch {
    // A parser's message could quote a secret.
    throw new RunFileError(`${path} is damaged, so the run's secrets cannot be redacted`);
  }
}
