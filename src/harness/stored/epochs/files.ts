/**
 * Reads and writes the files of a run in epochs. Readers throw as those of run-files.ts do.
 *
 *   epochs.jsonl.gz                  the history's header, then the result of each epoch; never pruned
 *   epochs/000007/history.jsonl.gz   the epoch's records
 *   epochs/000007/requests.jsonl.gz  its part of the account
 *   epochs/000007/epoch.json         its EpochFacts, written once those two are complete
 *   epochs/000007/carry.json.gz      the checker's state before it; the first epoch has none
 *   epochs/base/<sha256>.gz          the layers of keys that the carries name
 *   epochs/archive/                  old writes of unknown outcome, and old leases; never pruned
 */

import { createHash } from "node:crypto";
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { z } from "zod";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { readBytes } from "../../../env/node/text-files.ts";
import { readHeader } from "../../history/records.ts";
import type { AccountEntry } from "../../model/account.ts";
import type { EpochFacts, StoredEpochResult } from "../../model/epochs.ts";
import type { HistoryHeader } from "../../model/history.ts";
import { type ConfinedPath, filesIn, findConfined, removeConfined, requireConfined } from "../confined-path.ts";
import { parseStored } from "../formats/format.ts";
import { ACCOUNT_ENTRY, EPOCH_FACTS } from "../formats/samples.ts";
import { EPOCH_RESULT } from "../formats/verdict.ts";
import { HistoryError, linesOf, parseLine } from "../reader.ts";
import { isUnfinished, jsonLines, RUN_FILES, readJson, readLines, unredactedMode, writeAccount } from "../run-files.ts";
import { typedEvidence } from "../upgrade/causes.ts";
import { withToleratedFacts } from "../upgrade/facts.ts";
import { rewordedCheck } from "../upgrade/wording.ts";

const FACTS_FILE = "epoch.json";
const CARRY_FILE = "carry.json.gz";
const EPOCH_DIGITS = 6;
/** A run ends long before its carry is this large. */
const LAYER_MAX_BYTES = 2 ** 30;

/** The carry is the checker's own state. A release that changes its shape must raise this version. */
const CARRY_VERSION = 2;
const STORED_CARRY = z.object({ version: z.int(), sha256: z.string().optional(), carry: z.object({}) });

/** A layer of the checker's base. `name` is its checksum. `bytes` is its size on disk, and `rawBytes` in memory. */
export interface LayerFile {
  readonly name: string;
  readonly bytes: number;
  readonly rawBytes: number;
}

export function isInEpochs(folder: string): boolean {
  return existsSync(join(folder, RUN_FILES.epochResults));
}

export function epochFolder(folder: string, epoch: number): ConfinedPath {
  return requireConfined(folder, `${RUN_FILES.epochs}/${String(epoch).padStart(EPOCH_DIGITS, "0")}`);
}

export function archiveFolder(folder: string): ConfinedPath {
  return requireConfined(folder, `${RUN_FILES.epochs}/archive`);
}

/** Makes an epoch's folder, and returns the path for its history. */
export function createEpoch(folder: string, epoch: number): string {
  const path = epochFolder(folder, epoch);
  mkdirSync(path, { recursive: true });
  return join(path, RUN_FILES.history);
}

/** Call it when the epoch's history is complete. */
export function completeEpoch(folder: string, facts: EpochFacts, entries: readonly AccountEntry[]): void {
  const path = epochFolder(folder, facts.epoch);
  writeAccount(path, entries);
  replaceFile(join(path, FACTS_FILE), jsonLines([facts]));
}

/** The complete epochs that have not been deleted, in order. */
export function keptEpochs(folder: string): readonly EpochFacts[] {
  const parent = findConfined(folder, RUN_FILES.epochs, "folder");
  const numbers = (parent === null ? [] : readdirSync(parent)).filter((name) => /^\d+$/.test(name)).map(Number);
  return numbers.sort((a, b) => a - b).flatMap((epoch) => readEpochFacts(epochFolder(folder, epoch)) ?? []);
}

/** Null unless `path` is the folder of a complete epoch. */
export function readEpochFacts(path: string): EpochFacts | null {
  return existsSync(join(path, FACTS_FILE)) ? readJson(path, FACTS_FILE, EPOCH_FACTS) : null;
}

export function readEpochAccount(folder: string, epoch: number): readonly AccountEntry[] {
  return readLines(requireConfined(epochFolder(folder, epoch), RUN_FILES.account), ACCOUNT_ENTRY);
}

export function epochBytes(folder: string, epoch: number): number {
  return filesIn(epochFolder(folder, epoch)).reduce((sum, file) => sum + statSync(file).size, 0);
}

/** Removes the facts first, so that a kill cannot leave an epoch that looks complete and is not. */
export function deleteEpoch(folder: string, epoch: number): void {
  const path = epochFolder(folder, epoch);
  removeConfined(requireConfined(path, FACTS_FILE));
  removeConfined(path);
}

/** Stores the state that `epoch` starts from, and returns its size as JSON, in characters. */
export function writeCarry(folder: string, epoch: number, carry: object): number {
  const json = JSON.stringify(carry);
  const stored = `{"version":${CARRY_VERSION},"sha256":"${sha256Of(json)}","carry":${json}}`;
  replaceFile(join(epochFolder(folder, epoch), CARRY_FILE), gzipSync(stored, { level: 1 }));
  return json.length;
}

/**
 * Undefined if there is none, or if it has an unknown version. A checksum stands in for a schema, which would accept a
 * wrong revision and so let it cause a wrong verdict.
 */
export function readCarry(folder: string, epoch: number): { version: number; carry: object } | undefined {
  const path = epochFolder(folder, epoch);
  if (!existsSync(join(path, CARRY_FILE))) return undefined;
  const { version, sha256, carry } = readJson(path, CARRY_FILE, STORED_CARRY);
  if (version < 1 || version > CARRY_VERSION) return undefined;
  if (sha256 !== undefined && sha256 !== sha256Of(JSON.stringify(carry)))
    throw new HistoryError(`${join(path, CARRY_FILE)} is damaged: its content does not match its checksum`);
  return { version, carry };
}

/** Stores the concatenation of `parts`. */
export function writeLayer(folder: string, parts: readonly Uint8Array[]): LayerFile {
  const name = sha256Of(...parts);
  const content = Buffer.concat(parts.map((part) => gzipSync(part, { level: 1 })));
  mkdirSync(baseFolder(folder), { recursive: true });
  replaceFile(layerPath(folder, name), content);
  return { name, bytes: content.length, rawBytes: parts.reduce((sum, { length }) => sum + length, 0) };
}

export function readLayer(folder: string, name: string): Uint8Array {
  const path = layerPath(folder, name);
  const unusable = (why: string): HistoryError =>
    new HistoryError(`${path} ${why}; move the folders of the epochs away to use their stored results`);
  if (findConfined(baseFolder(folder), `${name}.gz`, "file") === null) throw unusable("is missing");
  const compressed = readFileSync(path);
  let content: Uint8Array;
  try {
    content = gunzipSync(compressed, { maxOutputLength: LAYER_MAX_BYTES });
  } catch (error) {
    throw unusable(`is damaged (${(error as Error).message})`);
  }
  if (sha256Of(content) !== name) throw unusable("is damaged (its content does not match its checksum)");
  return content;
}

export function deleteLayer(folder: string, name: string): void {
  removeConfined(layerPath(folder, name));
}

function baseFolder(folder: string): ConfinedPath {
  return requireConfined(folder, `${RUN_FILES.epochs}/base`);
}

function layerPath(folder: string, name: string): ConfinedPath {
  return requireConfined(baseFolder(folder), `${name}.gz`);
}

function sha256Of(...parts: readonly (string | Uint8Array)[]): string {
  const hash = createHash("sha256");
  for (const part of parts) hash.update(part);
  return hash.digest("hex");
}

/** Appends the header or a result as a gzip member of its own, so that a kill can tear only the last one. */
export function appendToEpochResults(folder: string, line: HistoryHeader | StoredEpochResult): void {
  appendFileSync(join(folder, RUN_FILES.epochResults), gzipSync(jsonLines([line])), { mode: unredactedMode(folder) });
}

export async function readEpochsHeader(folder: string): Promise<HistoryHeader> {
  const path = requireConfined(folder, RUN_FILES.epochResults);
  for await (const line of resultLines(folder, path)) return parseLine(path, 1, line, readHeader);
  throw new HistoryError(`${path}: empty file, expected a history header`);
}

/** Yields the stored result of each epoch, from the first on. */
export async function* readEpochResults(folder: string): AsyncGenerator<StoredEpochResult> {
  const path = requireConfined(folder, RUN_FILES.epochResults);
  let number = 0;
  for await (const line of resultLines(folder, path)) {
    const epoch = number++;
    if (epoch === 0) continue;
    const result = parseStored(line, EPOCH_RESULT, `${path}:${number}`);
    if ((result.epoch ?? epoch) !== epoch) throw missingResultError(folder, epoch);
    const checks = result.checks.map(rewordedCheck).map(withToleratedFacts);
    yield { ...result, checks, liveness: result.liveness.map(typedEvidence) };
  }
}

export function missingResultError(folder: string, epoch: number): HistoryError {
  return new HistoryError(`${join(folder, RUN_FILES.epochResults)} is damaged: it lacks the result of epoch ${epoch}`);
}

/** `file` is the history of a complete epoch, which no kill can have truncated. */
export function truncatedEpochError(file: string): HistoryError {
  return new HistoryError(
    `${file} is damaged: it breaks off, although its epoch was complete; move the epoch's folder away to use its stored result`,
  );
}

async function* resultLines(folder: string, path: ConfinedPath): AsyncGenerator<string> {
  try {
    for await (const lines of linesOf(readBytes(path), path, () => {})) yield* lines;
  } catch (error) {
    if (!(error instanceof HistoryError && error.truncated && isUnfinished(folder))) throw error;
  }
}
