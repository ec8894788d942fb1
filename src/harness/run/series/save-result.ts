/** Saves the result of a command that runs many plans or clusters. */

import { join } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { factsOfError, isSystemError } from "../../model/exit.ts";
import { withEvidence } from "../../model/outcome.ts";
import { nextStepsOf } from "../../report/document/head.ts";
import { resultPage } from "../../report/document/page.ts";
import type { PagedDocument, ResultDocument } from "../../report/document/result.ts";
import { withPublicSettingsAdvice } from "../../report/document/withheld.ts";
import { redact } from "../../secrets/known.ts";
import { RunError } from "../error.ts";

interface ResultFiles {
  /** Makes the folder ready, and returns its path. */
  readonly folder: () => string;
  /** The name of the HTML file. */
  readonly page: string;
  /** The name and the content of the JSON file, if there is one. */
  readonly json?: readonly [name: string, value: object];
  /** Writes the files that the page links to. */
  readonly linked?: () => Promise<void>;
}

/**
 * Writes the files, and returns the document with the path of its page. If they cannot be written, the result may have
 * taken hours and is still valid: it is returned with that error as evidence, so that it cannot be a pass.
 */
export async function saveResult(document: PagedDocument, files: ResultFiles): Promise<ResultDocument> {
  let folder: string | undefined;
  try {
    folder = files.folder();
    const { json, page, linked } = files;
    if (json !== undefined) replaceFile(join(folder, json[0]), `${JSON.stringify(redact(json[1]), null, 2)}\n`);
    const report = join(folder, page);
    replaceFile(report, await resultPage(withPublicSettingsAdvice(redact(dated(document)))));
    await linked?.();
    return { ...document, report };
  } catch (error) {
    if (!isSystemError(error) && !(error instanceof RunError)) throw error;
    const summary = `cannot write ${folder === undefined ? "the report" : `to ${folder}`}: ${error.message}`;
    const failure = { subject: "output", kind: "environment", summary, ...factsOfError(error) } as const;
    const outcome = withEvidence(document.outcome, [failure]);
    const evidence = document.evidence === undefined ? {} : { evidence: [...document.evidence, failure] };
    if (document.outcome.status !== "PASS") return { ...document, ...evidence, outcome };
    // The error is now the only reason, but the answer must stay in view.
    const proof = [document.headline, ...(document.proof ?? [])];
    return { ...document, ...evidence, outcome, headline: summary, proof, next: nextStepsOf(outcome) };
  }
}

/** The document with the start of the command as the date of its page, unless it has a date of its own. */
export function dated({ page, ...document }: PagedDocument): PagedDocument {
  const { startedAt = new Date(performance.timeOrigin).toISOString() } = page.provenance;
  return { ...document, page: { ...page, provenance: { ...page.provenance, startedAt } } };
}
