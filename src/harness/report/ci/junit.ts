/** An outcome as JUnit XML: one test case per subject. */
import { type Evidence, evidenceOf, isNotable, type Outcome, statusOf } from "../../model/outcome.ts";
import { type Html, html, raw } from "../document/html.ts";
import type { ResultDocument } from "../document/result.ts";
import { qualifiedSummary } from "../text/caveats.ts";
import { causeNames } from "../text/policy.ts";

type StepsOfFailures = NonNullable<ResultDocument["stepsOfFailures"]>;

interface JunitCase {
  readonly className: string;
  readonly name: string;
  readonly seconds: number;
  /**
   * The element inside the test case; empty for a pass. `error` marks an inconclusive result, so that no CI takes it
   * for a pass. `skipped` marks a known failure or a warning.
   */
  readonly result: "" | "failure" | "error" | "skipped";
  readonly message: string;
  readonly details: readonly string[];
  /** The summaries of waived evidence. A pass has no message, so it shows them as its output. */
  readonly waived: readonly string[];
}

/**
 * Renders an outcome as the test suite `name`. The XML has a failure or an error exactly when the outcome is not a
 * pass.
 */
export function junitOf(name: string, outcome: Outcome, steps: StepsOfFailures = []): string {
  const bySubject = new Map<string, Evidence[]>();
  for (const one of evidenceOf(outcome)) {
    if (!bySubject.has(one.subject)) bySubject.set(one.subject, []);
    bySubject.get(one.subject)?.push(one);
  }
  const cases = [...bySubject.values()].map((evidence) => caseOf(evidence, steps));
  const tests = suite(`faultline ${name}`, cases, waiverProperties(outcome));
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites>\n${tests.markup}</testsuites>\n`;
}

/** Builds the test case of one subject from its `evidence`, which must be sorted most severe first. */
function caseOf(evidence: readonly Evidence[], steps: StepsOfFailures): JunitCase {
  const [first] = evidence as [Evidence];
  const { subject, source } = first;
  const isGrouped = source?.type === "check" || source?.type === "threshold";
  const lines = evidence.flatMap((one, i) => [...(i === 0 ? [] : [qualifiedSummary(one)]), ...(one.details ?? [])]);
  const causes = [...new Set(evidence.flatMap(({ kind, cause }) => (kind === "inconclusive" ? (cause ?? []) : [])))];
  const advice = steps
    .flatMap((one) => (one.subject === subject ? one.steps : []))
    .flatMap(({ text, details = [], command = [] }) => [text, ...details.concat(command).map((line) => `  ${line}`)]);
  return {
    className: isGrouped ? `faultline.${source.type}s` : "faultline",
    name: isGrouped ? source.name : subject,
    seconds: evidence.reduce((sum, { durationMs = 0 }) => sum + durationMs, 0) / 1000,
    result: resultOf(evidence),
    message: qualifiedSummary(first),
    details: [...new Set(lines), ...(causes.length === 0 ? [] : [causeNames(causes)]), ...advice],
    waived: evidence.filter(({ waived }) => waived !== undefined).map(qualifiedSummary),
  };
}

function resultOf(evidence: readonly Evidence[]): JunitCase["result"] {
  const [{ kind }] = evidence as [Evidence];
  if (statusOf(kind) !== "PASS") return statusOf(kind) === "FAIL" ? "failure" : "error";
  return kind === "known" || evidence.every(isNotable) ? "skipped" : "";
}

function waiverProperties({ waived }: Outcome): Html | null {
  if (waived === undefined) return null;
  return html`<properties>${waived.map(({ by, count }) => html`<property name="waived.${by}" value="${count}"/>`)}</properties>
`;
}

function suite(name: string, cases: readonly JunitCase[], properties: Html | null): Html {
  const count = (result: JunitCase["result"]): number => cases.filter((one) => one.result === result).length;
  const seconds = cases.reduce((sum, one) => sum + one.seconds, 0);
  return html`<testsuite name="${legal(name)}" tests="${cases.length}" failures="${count("failure")}" errors="${count("error")}" skipped="${count("skipped")}" time="${seconds.toFixed(3)}">
${properties}${cases.map(testCase)}</testsuite>
`;
}

function testCase({ className, name, seconds, result, message, details, waived }: JunitCase): Html {
  const output = waived.length === 0 ? null : html`<system-out>${legal(waived.join("\n"))}</system-out>`;
  const body =
    result === ""
      ? output
      : html`<${raw(result)} message="${legal(message)}">${legal(details.join("\n"))}</${raw(result)}>`;
  return html`<testcase classname="${legal(className)}" name="${legal(name)}" time="${seconds.toFixed(3)}">${body}</testcase>
`;
}

/**
 * Makes text valid in XML 1.0, which cannot represent most control characters or lone surrogates. A store's error text
 * may hold either.
 */
function legal(text: string): string {
  return text.replaceAll(/(?![\t\n\r])\p{Cc}|\p{Cs}|[\ufffe\uffff]/gu, "\ufffd");
}
