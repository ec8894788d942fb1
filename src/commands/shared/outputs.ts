/** Publishes a command's result wherever the options ask: terminal or JSON, files, GitHub and the browser. */

import { accessSync, appendFileSync, constants, mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { parseArgs } from "node:util";
import { factsOfError } from "../../harness/model/exit.ts";
import {
  classified,
  decideOutcome,
  type Evidence,
  type EvidenceKind,
  mapEvidence,
  type Outcome,
  ofPreviousBuild,
  withDetails,
  withEvidence,
} from "../../harness/model/outcome.ts";
import { annotationsOf } from "../../harness/report/ci/github.ts";
import { junitOf } from "../../harness/report/ci/junit.ts";
import { bencherJson, perfdashJson } from "../../harness/report/ci/trackers.ts";
import { resultMarkdown } from "../../harness/report/document/markdown.ts";
import { type ResultDocument, withShortTargets } from "../../harness/report/document/result.ts";
import { withPublicSettingsAdvice } from "../../harness/report/document/withheld.ts";
import { failuresBefore } from "../../harness/run/write-error.ts";
import { redact } from "../../harness/secrets/known.ts";
import { type CommandError, cannotWrite } from "./exit.ts";
import { terminalWidth } from "./layout.ts";
import { openPage } from "./open-page.ts";
import { type Declared, flagOf, option, section, toggle } from "./option.ts";
import { jsonOption } from "./options.ts";
import { terminalText } from "./outcome-text.ts";
import { isExpendable, refuseToReplace, writeOutput } from "./output-files.ts";
import { print } from "./print.ts";
import { printable } from "./printable.ts";

interface DetailOptions {
  readonly verbose?: true;
  readonly quiet?: true;
}

/** How much of a result the terminal shows. `outputOptions` includes them. */
export const DETAIL_OPTIONS: Declared<DetailOptions> = {
  verbose: toggle("also print every check, note and table").notRepeated(),
  quiet: toggle("print only the final block with the verdict, without progress or tables").notRepeated(),
};

interface TrackerOptions {
  readonly bencher?: string;
  readonly perfdash?: string;
}

/** Further outputs, for a command whose result has `exported` metrics. */
export const TRACKER_OPTIONS: Declared<TrackerOptions> = section("Output:", {
  bencher: option("<file>", "write the metrics to this file in Bencher's JSON format").notRepeated(),
  perfdash: option("<file>", "write the metrics to this file in perfdash's JSON format").notRepeated(),
});

/** The options that select where and how a result is published. */
interface OutcomeOptions extends DetailOptions {
  readonly junit?: string;
  readonly markdown?: string;
  readonly github?: true;
  readonly json?: true;
}

type OutputOptions = OutcomeOptions & TrackerOptions & { readonly open?: true };

/** The options that `publishResult` follows. `jsonHelp` describes `--json`. */
export function outputOptions(jsonHelp: string): Declared<OutcomeOptions> {
  return section("Output:", {
    ...DETAIL_OPTIONS,
    json: jsonOption(jsonHelp),
    junit: option("<file>", "write the result to this file as JUnit XML").notRepeated(),
    markdown: option(
      "<file>",
      "write the result to this file as Markdown, for example for a comment on a pull request",
    ).notRepeated(),
    github: toggle("print GitHub annotations and write a job summary; on by default in GitHub Actions").notRepeated(),
  });
}

const FILE_KEYS = ["junit", "markdown", "bencher", "perfdash"] as const;

/** The files that `publishUnfinished` has accepted. */
const acceptedFiles = new Set<string>();

/**
 * Writes the files as "did not finish", before a command starts: a path that is unwritable or must not be replaced
 * fails early with `CommandError`, and a killed process leaves neither an empty file nor an earlier run's pass. Another
 * program's file stays until the command line has proved valid. `given` has the texts of all options and arguments.
 */
export function publishUnfinished(
  name: string,
  options: OutputOptions,
  given: ReadonlyMap<string, readonly string[]>,
): void {
  const inputs = [...given].flatMap(([key, texts]) => (FILE_KEYS.some((one) => one === key) ? [] : texts));
  for (const key of FILE_KEYS) {
    const file = options[key];
    if (file === undefined) continue;
    refuseToReplace(flagOf(key), file, inputs);
    const [error] = isExpendable(file) ? [] : write(file, "", () => accessSync(file, constants.W_OK));
    if (error !== undefined) throw error;
    acceptedFiles.add(file);
  }
  const unfinished = summaryOfError(name, "inconclusive", "faultline did not finish");
  const [error] = writeFiles(unfinished, withFiles(options, isExpendable));
  if (error !== undefined) throw error;
}

function withFiles(options: OutputOptions, isKept: (file: string) => boolean): OutputOptions {
  return Object.fromEntries(
    FILE_KEYS.flatMap((key) => (options[key] !== undefined && isKept(options[key]) ? [[key, options[key]]] : [])),
  );
}

/** Extracts the output options from a command line, even one that the command's parser has rejected. */
export function outputOptionsIn(argv: readonly string[]): OutputOptions {
  const file = { type: "string" } as const;
  const options = { junit: file, markdown: file, bencher: file, perfdash: file };
  const { junit, markdown, bencher, perfdash, github, json } = parseArgs({
    args: [...argv],
    strict: false,
    options,
  }).values;
  return {
    ...(typeof junit === "string" ? { junit } : {}),
    ...(typeof markdown === "string" ? { markdown } : {}),
    ...(typeof bencher === "string" ? { bencher } : {}),
    ...(typeof perfdash === "string" ? { perfdash } : {}),
    ...(github === true ? { github } : {}),
    ...(json === true ? { json } : {}),
  };
}

/**
 * Writes the result everywhere and returns the exit code. An output that cannot be written is reported on stderr and
 * turns a pass into exit code 69, but never hides a failure.
 */
export async function publishResult(document: ResultDocument, options: OutputOptions): Promise<number> {
  const result = withPublicSettingsAdvice(redact(document));
  const errors = writeFiles(result, options).map(({ message }) => message);
  const outcome = (): Outcome => withEvidence(result.outcome, errors.map(outputError));
  try {
    await print(
      options.json
        ? JSON.stringify({ ...result.json, outcome: outcome() }, null, 2)
        : terminalText(result, { ...options, width: terminalWidth() }),
    );
  } catch (error) {
    errors.push((error as Error).message);
  }
  for (const error of errors) console.error(printable(error));
  const [first] = errors;
  const headline = first !== undefined && result.outcome.status === "PASS" ? first : result.headline;
  const published = { ...result, headline, outcome: outcome() };
  if (first !== undefined) writeFiles(published, options);
  announce(published, options);
  if (options.open) await openPage(document.opens ?? document.report);
  return published.outcome.exitCode;
}

/**
 * Publishes the error of a command that ended without a result. Synchronous, so that it can run while the process
 * exits.
 */
export function publishError(
  name: string,
  kind: EvidenceKind,
  message: string,
  options: OutputOptions,
  error?: unknown,
): void {
  const summary = redact(summaryOfError(name, kind, message, error));
  // In an invalid command line, an output option may have taken a word that was meant as an input.
  const mayReplace = (file: string): boolean => isExpendable(file) || (kind !== "usage" && acceptedFiles.has(file));
  // Ignore write errors here: they would only bury the error that ended the command.
  writeFiles(summary, withFiles(options, mayReplace));
  announce(summary, options);
  const { outcome, headline } = summary;
  if (options.json) console.log(printable(JSON.stringify({ exitCode: outcome.exitCode, headline, outcome }, null, 2)));
}

function summaryOfError(name: string, kind: EvidenceKind, message: string, error?: unknown): ResultDocument {
  const facts = factsOfError(error);
  const failures = failuresBefore(error).map((failure) =>
    facts.isOfPreviousBuild ? ofPreviousBuild(failure) : failure,
  );
  const [headline = "", ...details] = message.split("\n");
  const evidence = {
    subject: name,
    ...classified(failures.length > 0 ? "environment" : kind, "no-result"),
    summary: headline,
    details,
    ...facts,
    durationMs: performance.now(),
  };
  return { name, headline, outcome: decideOutcome([name], [...failures, evidence]), json: {}, sections: [] };
}

function outputError(summary: string): Evidence {
  return { subject: "output", kind: "environment", summary };
}

/** Writes the files that the options name. Returns an error for each file that could not be written. */
function writeFiles(summary: ResultDocument, { junit, markdown, bencher, perfdash }: OutputOptions): CommandError[] {
  const { exported = [] } = summary;
  return [
    // CI systems follow a test case by its name, so JUnit keeps whole targets.
    ...(junit === undefined ? [] : write(junit, junitOf(summary.name, withCommand(summary), summary.stepsOfFailures))),
    ...(markdown === undefined ? [] : write(markdown, resultMarkdown(summary))),
    ...(bencher === undefined ? [] : write(bencher, bencherJson(exported))),
    ...(perfdash === undefined ? [] : write(perfdash, perfdashJson(exported))),
  ];
}

function announce(summary: ResultDocument, { github }: OutputOptions): void {
  if (github !== true && process.env["GITHUB_ACTIONS"] !== "true") return;
  // Use stderr: the GitHub runner reads workflow commands from both streams, and stdout may carry JSON.
  for (const line of annotationsOf(withCommand(withShortTargets(summary)))) console.error(line);
  const file = process.env["GITHUB_STEP_SUMMARY"] ?? "";
  // The job summary is a convenience: losing it does not change the outcome that has just been published.
  if (file !== "")
    for (const error of write(file, resultMarkdown(summary), appendFileSync)) console.error(printable(error.message));
}

function withCommand({ outcome, command }: ResultDocument): Outcome {
  if (command === undefined) return outcome;
  return mapEvidence(outcome, (one) => withDetails(one, [`repeat: ${command}`]));
}

function write(file: string, text: string, how: (file: string, text: string) => void = writeOutput): CommandError[] {
  try {
    mkdirSync(dirname(file), { recursive: true });
    how(file, text);
    return [];
  } catch (error) {
    return [cannotWrite(file, error)];
  }
}
