/** Renders a result document for the terminal, where it ends on its head. */

import { alignLeft, widthOf } from "../../base/columns.ts";
import { plural } from "../../harness/model/format.ts";
import type { Evidence, Outcome } from "../../harness/model/outcome.ts";
import {
  allEvidence,
  caveatSection,
  evidenceLabel,
  evidenceText,
  type Head,
  headOf,
} from "../../harness/report/document/head.ts";
import { type ResultDocument, sectionsFor, styled, withShortTargets } from "../../harness/report/document/result.ts";
import { holdsCommand, isToPaste } from "../../harness/report/text/pasted.ts";
import { blockLines, hanging, NAME_WIDTH_MIN } from "./layout.ts";
import { paint } from "./table.ts";

const COLOURS = {
  PASS: "green",
  FAIL: "red",
  INCONCLUSIVE: "yellow",
  REPRODUCED: "yellow",
  FOUND: "yellow",
  UNANSWERED: "yellow",
  KNOWN: "yellow",
  WARNING: "yellow",
} as const;

interface TerminalOptions {
  /** Adds all evidence, and the sections that are marked `verbose`. */
  readonly verbose?: boolean;
  /** Leaves only the head. */
  readonly quiet?: boolean;
  /** In columns. Default: no limit. */
  readonly width?: number;
}

/** The evidence that the head leaves out, the sections, and the head, with an empty line between them. */
export function terminalText(result: ResultDocument, options: TerminalOptions = {}): string {
  const { verbose = false, quiet = false, width = Number.POSITIVE_INFINITY } = options;
  const document = withShortTargets(result);
  const head = headOf(document);
  const sections = sectionsFor("terminal", [...document.sections, caveatSection(head)])
    .filter((section) => (section.verbose ?? verbose) === verbose)
    .map(({ title, blocks }) => [
      ...(title === undefined ? [] : hanging("", title, width).map((line) => paint(line, "bold"))),
      ...blocks.flatMap((block) => blockLines(block, width, title === undefined ? "" : "  ")),
    ]);
  const evidence = evidenceLines(verbose ? verboseEvidence(document, head) : head.rest, width);
  const listsNotes = !quiet && (verbose || document.terminal?.lacksVerbose === true);
  const notes = listsNotes ? head.notes.flatMap((text) => hanging("  NOTE  ", text, width)) : [];
  const next = head.next.filter((step) => (step.verbose ?? verbose) === verbose);
  return [
    ...(quiet ? [] : [[...evidence, ...notes], ...sections]),
    headLines(document, head, width, verbose),
    footerLines(document, { ...head, next, notedWaivers: listsNotes ? 0 : head.notedWaivers }, width),
  ]
    .flatMap((lines) => (lines.length === 0 ? [] : lines.join("\n")))
    .join("\n\n");
}

function verboseEvidence(document: ResultDocument, { rest }: Head): readonly Evidence[] {
  const all = allEvidence(document);
  const summaries = new Set(all.map(({ summary }) => summary));
  return [...all, ...rest.filter(({ summary }) => !summaries.has(summary))];
}

function headLines({ terminal = {} }: ResultDocument, head: Head, width: number, verbose: boolean): readonly string[] {
  const sentence = terminal.label === undefined ? head.sentence : `${terminal.label}: ${head.sentence}`;
  return [
    ...(terminal.isVerdict
      ? hanging(`VERDICT ${statusPrefix(head.status)}`, sentence, Number.POSITIVE_INFINITY)
      : hanging(statusPrefix(head.status), sentence, width)),
    ...head.reasons.flatMap(({ status, text, details }) => [
      ...(text === null ? [] : hanging(`  ${statusPrefix(status)}`, text, width)),
      ...detailLines(details, width),
    ]),
    ...[
      ...head.proof,
      ...(head.isNextFirst ? [] : head.measured),
      ...head.waivers,
      ...caveatLines(head, !verbose && !terminal.lacksVerbose),
    ]
      .flatMap((block) => blockLines(block, width - 2, ""))
      .map((line) => `  ${line}`.trimEnd()),
    ...head.warnings.flatMap((text) => hanging(`  ${paint("WARNING", COLOURS.WARNING)}  `, text, width)),
  ];
}

/** Without a report, nothing else leads the reader to the details. */
function caveatLines({ caveat, report }: Head, offersVerbose: boolean): readonly string[] {
  if (caveat === null) return [];
  return [report === undefined && offersVerbose ? `${caveat} --verbose has the details.` : caveat];
}

/** The next steps, then paths and commands. Those stay on one line each, because scripts read them. */
function footerLines(
  { terminal, command }: ResultDocument,
  { next, report, notedWaivers, measured, isNextFirst }: Head,
  width: number,
): readonly string[] {
  const places = [
    // Even a brief output counts its waivers, so that nothing is forgiven silently.
    ...(notedWaivers === 0 ? [] : [["details", `--verbose lists ${plural(notedWaivers, "waiver")}`] as const]),
    ...(report === undefined ? [] : [["report", report] as const]),
    ...(terminal?.footer ?? []),
    ...(command === undefined ? [] : [["repeat", command] as const]),
  ];
  const nameWidth = Math.max(NAME_WIDTH_MIN, ...places.map(([name]) => widthOf(name) + 2));
  const isListed = (text: string): boolean => places.some(([, value]) => value === text);
  return [
    ...next.flatMap((step, i) => [
      ...hanging((i === 0 ? "next" : "").padEnd(nameWidth), step.text, width),
      ...(step.details ?? []).map((line) => `${" ".repeat(nameWidth)}  ${line}`),
      ...(step.command === undefined || isListed(step.command)
        ? []
        : step.command.split("\n").map((line) => `${" ".repeat(nameWidth)}  ${line}`)),
    ]),
    ...(isNextFirst ? measured : []).flatMap((text, i) =>
      hanging((i === 0 ? "measured" : "").padEnd(nameWidth), text, width),
    ),
    ...places.map(([name, value]) => alignLeft(name, nameWidth) + styled(value).text),
  ];
}

function detailLines(details: readonly string[], width: number): readonly string[] {
  return details.flatMap((text) => (isToPaste(text) ? `    ${text}` : blockLines(`    ${text}`, width)));
}

function statusPrefix(status: Head["status"]): string {
  return `${paint(status, COLOURS[status])}  `;
}

/** A result in one line, such as "FAIL  n2 crashed". */
export function statusLine({ status }: Outcome, headline: string): string {
  return statusPrefix(status) + headline;
}

/** An indented entry for each piece of evidence: its status, subject, summary and details. */
export function evidenceLines(evidence: readonly Evidence[], width: number = Number.POSITIVE_INFINITY): string[] {
  const labelWidth = evidence.reduce((most, one) => Math.max(most, evidenceLabel(one).length), 0);
  return evidence.flatMap((one, i) => {
    const label = evidenceLabel(one);
    const padded = label.padEnd(labelWidth);
    return [
      ...hanging(`  ${label === "NOTE" ? padded : paint(padded, COLOURS[label])}  `, evidenceText(one), width),
      ...detailLines(ownDetails(one, evidence[i + 1]), width),
    ];
  });
}

/** Consecutive warnings that have the same command show it once, after the last of them. */
function ownDetails({ kind, details = [] }: Evidence, next: Evidence | undefined): readonly string[] {
  if (kind === "pass" || kind === "known") return [];
  const following = kind === "warning" && next?.kind === "warning" ? (next.details ?? []) : [];
  return details.filter((detail) => !(holdsCommand(detail) && following.includes(detail)));
}
