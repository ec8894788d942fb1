/**
 * A command's result as data. It is rendered for the terminal, as Markdown (markdown.ts) and as a page (page.ts), and
 * each renderer escapes every string, so a document may hold any text of a user or a store.
 *
 *   { name: "bench disk", outcome, headline, json, sections: [{ blocks: [{ columns, rows }, "A remark."] }] }
 */

import type { Caveat } from "../../model/caveats.ts";
import type { Metric } from "../../model/metric.ts";
import type { Evidence, Outcome, Status } from "../../model/outcome.ts";
import { itemized } from "../text/policy.ts";
import { TargetNames } from "../text/target-names.ts";
import type { Chart } from "./chart.ts";
import type { Html } from "./html.ts";
import type { Provenance } from "./provenance.ts";
import type { Column } from "./table.ts";

export interface ResultDocument {
  /** The name of the run, the suite or the command. It is also the JUnit test suite's. */
  readonly name: string;
  readonly outcome: Outcome;
  /** One line that starts with the cause. The status is prepended to it. */
  readonly headline: string;
  /** Replaces PASS where it would mislead: after a search for a failure, or a benchmark that has no answer. */
  readonly success?: Success;
  /** The few facts that prove the headline. They stand for all failures and doubts. Default: the first reasons. */
  readonly proof?: readonly (TextBlock | null)[];
  /** Plain sentences on what was measured. They follow the proof, or after a violation or a crash the next steps. */
  readonly measured?: readonly string[];
  /** Whether the headline says why the result is inconclusive, so that its causes are named but not explained. */
  readonly explainsDoubts?: boolean;
  /** Whether the run goes on. Its doubts then only say that it has not ended, so their causes are left out. */
  readonly isInterim?: boolean;
  /** Whether a plan's faults are the subject, so that the head of a pass says when availability was checked. */
  readonly isAboutFaults?: boolean;
  /** Whether the result itself shows the availability under faults that are fixed, so that no note advises on them. */
  readonly measuresAvailability?: boolean;
  /** Whether the result counts and lists its known failures itself, so that their waivers are left to the details. */
  readonly countsKnown?: boolean;
  /** What to do next. Default: `nextStepsOf(outcome)`. */
  readonly next?: readonly NextStep[];
  /** The steps for single failures, by their subjects. JUnit shows them in those test cases, since it has no `next`. */
  readonly stepsOfFailures?: readonly { readonly subject: string; readonly steps: readonly NextStep[] }[];
  /** Warnings that are not evidence of the outcome. Each gets a line. */
  readonly warnings?: readonly string[];
  /** What qualifies the result. All share one line, which also stands for any warning that is the detail of one. */
  readonly caveats?: readonly Caveat[];
  /** Whether `caveats` has all that bear on the headline of a pass, so that its notes only add details. */
  readonly choosesCaveats?: boolean;
  /** The command line that reproduces the result. It is also added to the details of each piece of evidence. */
  readonly command?: string;
  /** The object that `--json` prints, with `outcome` added. */
  readonly json: object;
  /** What `--bencher` and `--perfdash` write. Default: nothing. */
  readonly exported?: readonly ExportedMetric[];
  readonly sections: readonly ResultSection[];
  /** The targets that the texts name, as the user wrote them. Their paths are shown only once. */
  readonly targets?: readonly string[];
  /** The evidence to list. Default: the reasons and the warnings. Markdown and `--verbose` always list all. */
  readonly evidence?: readonly Evidence[];
  /** The path of the page, once `saveResult` has written it. */
  readonly report?: string;
  /** The page that `--open` shows. Default: `report`. */
  readonly opens?: string | undefined;
  readonly terminal?: {
    /** Precedes the headline. */
    readonly label?: string;
    /** Begins the status line with "VERDICT" and never wraps it, because scripts read that line of a single run. */
    readonly isVerdict?: boolean;
    /** Set if the command has no `--verbose` to refer to. */
    readonly lacksVerbose?: true;
    /** The last lines: paths and commands, each after its name. */
    readonly footer?: readonly Fact[];
  };
  readonly page?: PageOptions;
}

interface PageOptions {
  /** The main heading. Default: the headline. */
  readonly title?: string;
  /** What the title stands for. With it, the title comes first, and the status stands beside the headline. */
  readonly description?: string;
  /** It stands beside the status, or under a title that has a description. */
  readonly provenance: Provenance;
  /** The picture or table that the page opens on, in place of the document's `proof`. */
  readonly proof?: readonly (Block | null)[];
  /** The CSS of the `Html` blocks. */
  readonly style?: string;
}

/** A result that is saved as a page. */
export interface PagedDocument extends ResultDocument {
  readonly page: PageOptions;
}

export type Success = "REPRODUCED" | "FOUND" | "UNANSWERED";

/** A metric with the plan and the target that identify its series in a tracker. */
export interface ExportedMetric extends Pick<Metric, "name" | "value"> {
  /** A `ratio` is a paired change: the target's value divided by the previous build's. */
  readonly unit: Metric["unit"] | "ratio";
  /** An unbounded end is absent. */
  readonly interval?: { readonly low?: number; readonly high?: number } | undefined;
  readonly plan: string;
  readonly target: string;
}

export interface NextStep {
  /** A sentence, in which backticks mark code. */
  readonly text: string;
  /** Lines that are shown below the sentence as they are. Unlike the sentence, they may hold any text of a user. */
  readonly details?: readonly string[];
  /** A command to paste, which is shown below the sentence. */
  readonly command?: string;
  /** What a page that has the section with this title says instead. A link to the section follows `text`. */
  readonly onPage?: { readonly text: string; readonly section: string };
  /** The terminal leaves the step out under `--verbose`. */
  readonly verbose?: false;
}

type Medium = "terminal" | "markdown" | "page";

export interface ResultSection {
  /** On a page, a section without a title ends the header. */
  readonly title?: string;
  /** Null and empty blocks are left out, and so is a section without any other. */
  readonly blocks: readonly (Block | null)[];
  /** Where the section is shown. Default: everywhere. */
  readonly only?: readonly Medium[];
  /** In the terminal, true shows the section only with `--verbose`, and false only without it. Default: always. */
  readonly verbose?: boolean;
  /** Collapses the section under its title: in Markdown and on a page, or only in Markdown. */
  readonly folded?: boolean | "markdown";
}

/** A block that every medium can show: a paragraph, a table, or a list of facts. */
export type TextBlock =
  | Text
  | { readonly columns: readonly (Column | string)[]; readonly rows: readonly (readonly Text[])[] }
  | { readonly facts: readonly Fact[] };

/** Only a page shows a Vega-Lite `Chart`, and `Html` such as a `plotGroup`. */
export type Block = TextBlock | Chart | Html;

export type Fact = readonly [name: string, value: Text];

export type Text = string | StyledText;

interface StyledText {
  readonly text: string;
  readonly style?: "good" | "bad" | "warning" | "soft" | "code";
  /** In a terminal's table, the text runs on over the rest of its row, whose cells must be empty. */
  readonly spansRow?: true;
  /** A file that a page links to, as a path relative to the page. */
  readonly link?: string;
  /** A web address that a page links to instead. It must never come from a stored file or from a store. */
  readonly url?: string;
}

export function styled(text: Text): StyledText {
  return typeof text === "string" ? { text } : text;
}

/** Whether the text is several lines of code, which every medium shows as they are, so that they can be pasted. */
export function isListing(given: Text): boolean {
  const { text, style } = styled(given);
  return style === "code" && text.includes("\n");
}

const STATUS_STYLES = { PASS: "good", FAIL: "bad", INCONCLUSIVE: "warning" } as const;

export function statusText(status: Status): Text {
  return { text: status, style: STATUS_STYLES[status] };
}

export function listedEvidence({
  outcome,
  evidence,
}: Pick<ResultDocument, "outcome" | "evidence">): readonly Evidence[] {
  return itemized(evidence ?? [...outcome.reasons, ...outcome.notes.filter(({ kind }) => kind === "warning")]);
}

/** The document as people read it: with short names for its targets, and a section that says what they stand for. */
export function withShortTargets({ targets = [], ...document }: ResultDocument): ResultDocument {
  const names = new TargetNames(targets);
  const shortened = names.shorten(document);
  return { ...shortened, sections: [...shortened.sections, { title: "Targets", blocks: [{ facts: names.legend }] }] };
}

type Shown<Kind> = Omit<ResultSection, "blocks"> & { readonly blocks: readonly Kind[] };

/** The sections and blocks that `medium` shows. */
export function sectionsFor(medium: "page", sections: readonly ResultSection[]): readonly Shown<Block>[];
export function sectionsFor(medium: Medium, sections: readonly ResultSection[]): readonly Shown<TextBlock>[];
export function sectionsFor(medium: Medium, sections: readonly ResultSection[]): readonly Shown<Block>[] {
  const isShown = (block: Block | null): block is Block => {
    if (block === null || typeof block === "string") return block !== null && block !== "";
    if ("rows" in block) return block.rows.length > 0;
    if ("facts" in block) return block.facts.length > 0;
    return "text" in block || medium === "page";
  };
  return sections
    .filter(({ only }) => only === undefined || only.includes(medium))
    .map((section) => ({ ...section, blocks: section.blocks.filter(isShown) }))
    .filter(({ blocks }) => blocks.length > 0);
}
