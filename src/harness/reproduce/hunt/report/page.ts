/** Writes the page and the summary of a hunt, also while it runs, so that a hunt that is killed leaves them too. */
import { join } from "node:path";
import { formatDuration } from "../../../model/format.ts";
import { type Evidence, withEvidence } from "../../../model/outcome.ts";
import type { PagedDocument, ResultDocument } from "../../../report/document/result.ts";
import { INCIDENT_STYLE } from "../../../report/run/incidents/style.ts";
import { makeRunFolder } from "../../../run/folder.ts";
import { saveResult } from "../../../run/series/save-result.ts";
import { HUNT_FILES, type HuntSummary } from "../../../stored/hunt-files.ts";
import { unreachedIn } from "../../trials/coverage.ts";
import type { TargetHuntResult } from "../hunt-target.ts";
import { COVERAGE_STYLE, coverageSections, faultBars } from "./coverage.ts";
import { huntTitle } from "./document.ts";
import { type FindingContext, findingSections, findingsTable } from "./findings.ts";

/** Rendering stalls the runs that share this process, so only a new finding refreshes the page sooner. */
const REFRESH_MS = 60_000;
const UNFINISHED: Evidence = {
  subject: "hunt",
  kind: "inconclusive",
  cause: "no-result",
  summary: "The hunt is still running, or was killed",
};

interface HuntPageOptions extends FindingContext {
  readonly reportsDir: string;
  /** The target as the user wrote it. */
  readonly target: string;
  readonly seed: number;
  /** The command line that repeats the hunt. */
  readonly command: string;
}

/** The folder is created with the first result, so a hunt that cannot start leaves none. */
export class HuntPage {
  readonly #options: HuntPageOptions;
  readonly #startedAt = new Date();
  readonly #startMs = performance.now();
  #name: string | null = null;
  #refreshed = { atMs: -Infinity, groups: 0 };

  constructor(options: HuntPageOptions) {
    this.#options = options;
  }

  /** Saves the result so far, never as a pass, if that is due. Only `save` reports a file that it cannot write. */
  async refresh(result: TargetHuntResult, documentOf: (result: TargetHuntResult) => PagedDocument): Promise<void> {
    const now = { atMs: performance.now(), groups: result.groups.length };
    if (now.groups === this.#refreshed.groups && now.atMs - this.#refreshed.atMs < REFRESH_MS) return;
    this.#refreshed = now;
    const document = documentOf(result);
    const outcome = withEvidence(document.outcome, [UNFINISHED]);
    const headline = `${UNFINISHED.summary}. So far: ${huntTitle(result).toLowerCase()}`;
    const next = document.next ?? [{ text: "Reload this page later. If the hunt was killed, repeat it." }];
    await this.save(result, { ...document, outcome, headline, next });
  }

  /** Returns `document` with the path of the page, or with the error as evidence, as `saveResult` does. */
  async save(result: TargetHuntResult, document: PagedDocument): Promise<ResultDocument> {
    const { registry, target, command } = this.#options;
    const { outcome } = document;
    const startedAt = this.#startedAt.toISOString();
    const title = huntTitle(result);
    const summary: HuntSummary = { version: 1, target, startedAt, title, outcome };
    const unreached = unreachedIn(result.coverage, registry);
    const took = formatDuration((performance.now() - this.#startMs) * 1e6);
    const page: PagedDocument = {
      ...document,
      command,
      page: {
        provenance: { ...document.page.provenance, about: `hunt of ${took}`, startedAt },
        proof: [findingsTable(result) ?? faultBars(result.coverage), ...(document.page.proof ?? [])],
        style: INCIDENT_STYLE + COVERAGE_STYLE,
      },
      sections: [
        ...document.sections,
        ...findingSections(result, outcome, this.#options),
        ...coverageSections(result, unreached),
      ],
    };
    const json = { ...document.json, unreached };
    const { report, ...saved } = await saveResult(page, {
      folder: () => this.#folder(),
      page: HUNT_FILES.page,
      json: [HUNT_FILES.summary, { ...summary, ...json }],
    });
    if (report === undefined)
      return { ...document, json, outcome: saved.outcome, headline: saved.headline, evidence: saved.evidence ?? [] };
    return { ...document, json: { ...json, report }, report };
  }

  #folder(): string {
    const { reportsDir, seed } = this.#options;
    this.#name ??= makeRunFolder(reportsDir, `hunt-${seed}`, this.#startedAt);
    return join(reportsDir, this.#name);
  }
}
