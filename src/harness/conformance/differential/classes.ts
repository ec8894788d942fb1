/**
 * Groups changes into differences, and derives the classes by which `known` entries accept a difference. Users' files
 * contain these classes, so they must not depend on what shifts between builds: a step's index, a revision or an ID.
 */
import { createHash } from "node:crypto";
import { siteOf } from "../../model/failure.ts";
import { clip } from "../../model/format.ts";
import { redact } from "../../secrets/known.ts";
import type { Json } from "../result.ts";
import { type Change, isEnding, ruleOf } from "./compare.ts";
import { isObject } from "./reply.ts";
import { callName, formatStep, isCallOf, type Scenario, type Step } from "./step.ts";

/** One request at which the builds differ. */
export interface Occurrence {
  readonly rule: string;
  readonly request: string;
  /** Both values of the field, shortened for reading. */
  readonly values: string;
  /** A hash of the unshortened values. */
  readonly valuesDigest: string;
  /** A hash of the rule, the request and the unshortened values. */
  readonly digest: string;
}

/** What varies between the replays of a difference. A class that named it would never match again. */
export type Variation = "requests" | "values";

/** The most classes of one difference. If it affects more requests than this, a single class covers them all. */
const CLASSES_MAX = 4;
const REQUEST_MAX_CHARACTERS = 80;
const VALUE_MAX_CHARACTERS = 60;
const DIGEST_CHARACTERS = 8;
const REVISION_FIELD = /(revision|index)$/i;
const ID_OR_VERSION = /\b[\da-f]{12,20}\b|\d+\.\d+\.\d[\w.+-]*/g;

/** The rule, but with all fields of an error as one, since one cause changes its code, message and status together. */
export function topicOf({ call, field }: Change): string {
  return ruleOf({ call, field: isOfError(field) ? "error" : field });
}

/** The key that groups changes into one difference: the call and the field, plus the new error or the crash site. */
export function kindOf(change: Change): string {
  const { field, actual, replies, crash } = change;
  const topic = topicOf(change);
  if (crash !== undefined) return `${topic} ${siteOf(String(actual))}`;
  return isOfError(field) ? `${topic} ${wordsOf(replies[1]?.["error"])}` : topic;
}

/** An error's code and message, without the numbers and the quotations that it may have taken from the request. */
export function wordsOf(error: Json | undefined): string {
  if (!isObject(error)) return "none";
  const words = String(error["message"] ?? error["body"]).replace(/"[^"]*"|\b[a-z]*\d\w*/gi, "_");
  return `${error["code"] ?? error["status"]} ${words}`;
}

export function occurrenceOf(scenario: Scenario, change: Change): Occurrence {
  const rule = ruleOf(change);
  const request = requestText(scenario, change.at);
  const values = lastingValues(change);
  const shown = values.map((value) => clip(unquoted(redact(value)), VALUE_MAX_CHARACTERS));
  return {
    rule,
    request,
    values: shown.join(" -> "),
    valuesDigest: digestOf(values),
    digest: digestOf([rule, request, ...values]),
  };
}

/** Each class is a text for the reader, followed by a digest of the requests and the responses that it stands for. */
export function classesOf(
  kind: string,
  occurrences: readonly Occurrence[],
  variations: ReadonlySet<Variation>,
): readonly string[] {
  const ordered = occurrences.toSorted((a, b) => (orderOf(a) < orderOf(b) ? -1 : 1));
  const byRequest = [...Map.groupBy(ordered, ({ request }) => request).values()];
  const classOf = (covered: readonly Occurrence[]): string => {
    const first = covered[0] as Occurrence;
    const requests = [...new Set(covered.map(({ request }) => request))];
    const more = requests.length > 1 ? ` and ${requests.length - 1} more` : "";
    const named = `${clip(unquoted(first.request), REQUEST_MAX_CHARACTERS)}${more}`;
    if (variations.has("values")) return `${named}: varying values #${digestOf([kind, ...requests])}`;
    return `${named}: ${first.values} #${digestOf(covered.map(({ digest }) => digest))}`;
  };
  if (byRequest.length <= CLASSES_MAX) return byRequest.map(classOf);
  if (!variations.has("requests")) return [classOf(ordered)];
  const { values, valuesDigest } = ordered[0] as Occurrence;
  if (variations.has("values") || ordered.some((other) => other.valuesDigest !== valuesDigest))
    return [`varying requests: varying values #${digestOf([kind])}`];
  return [`varying requests: ${values} #${digestOf([kind, valuesDigest])}`];
}

/** The shortest request first. */
function orderOf({ request, rule, digest }: Occurrence): string {
  return `${String(request.length).padStart(6)} ${request} ${rule} ${digest}`;
}

function isOfError(field: string): boolean {
  return field === "error" || field.startsWith("error.");
}

/** A stream's responses are compared when it is closed, but its request is in the step that has opened it. */
function requestText({ name, steps }: Scenario, at: number): string {
  const step = steps[at] as Step;
  if (step.kind === "start") {
    // Most starts have the same text and differ only in the data on disk, so their position tells them apart.
    const earlier = steps.slice(0, at).filter(({ kind }) => kind === "start");
    return `${formatStep(step)} (number ${earlier.length + 1} in ${name})`;
  }
  const isOpening = (other: Step, i: number): boolean =>
    step.kind === "close" && i < at && other.kind === "open" && isCallOf(other, step.method);
  const text = formatStep(steps.findLast(isOpening) ?? step);
  return "method" in step ? text.replace(`${callName(step)} `, "") : text;
}

/** Both values in a form that is stable across builds. Two revisions are reduced to their distance: "R" and "R+1". */
function lastingValues(change: Change): readonly string[] {
  const { field, previous, actual } = change;
  if (isEnding(change)) return ["a response", "none"];
  if (isRevision(field, previous) && isRevision(field, actual)) {
    const distance = Number(actual) - Number(previous);
    return ["R", `R${distance < 0 ? "" : "+"}${distance}`];
  }
  return [previous, actual].map((value) => (value === null ? "none" : JSON.stringify(lasting(field, value))));
}

function lasting(name: string, value: Json): Json {
  if (Array.isArray(value)) return value.map((item: Json) => lasting(name, item));
  if (isObject(value)) {
    const fields = Object.keys(value).sort();
    return Object.fromEntries(fields.map((field) => [field, lasting(field, value[field] ?? null)]));
  }
  if (isRevision(name, value)) return "R";
  if (name === "hash") return "(a hash)";
  return typeof value === "string" && value.includes(" ") && !/(key|value)$/.test(name)
    ? value.replace(ID_OR_VERSION, "_")
    : value;
}

function isRevision(name: string, value: Json): boolean {
  return REVISION_FIELD.test(name) && Number(value) > 0;
}

/** Removes quotes and backslashes, which YAML would escape, and replaces characters that a terminal may garble. */
function unquoted(text: string): string {
  return text.replace(/["'\\]/g, "").replace(/[^ -~…]/g, "?");
}

function digestOf(parts: readonly string[]): string {
  return createHash("sha256").update(JSON.stringify(parts)).digest("hex").slice(0, DIGEST_CHARACTERS);
}
