/** Turns the observed rows of one store into a verdict for each profile, and into evidence for the outcome. */
import { assert } from "../../base/assert.ts";
import { distinctFailures, type Failure, ODD_ERROR_SHAPE, ROW_CHECK, siteOf } from "../model/failure.ts";
import { plural } from "../model/format.ts";
import { harmField } from "../model/harm.ts";
import { about, classified, type Evidence, isFailure } from "../model/outcome.ts";
import { type Deviation, deviationHint, type Profile } from "../model/store-traits.ts";
import { affects, findBug, type KnownIssue } from "../policy/known-issues.ts";
import { waive } from "../policy/waivers.ts";
import { lacksCall } from "./exchange.ts";
import { GATEWAY_SERVED, isGatewayRow } from "./gateway.ts";
import { harmOfResponses, rowsByHarm } from "./harm.ts";
import {
  type Crash,
  type Difference,
  hangs,
  type RowObservation,
  type RowState,
  stateOf,
  statusText,
} from "./result.ts";
import type { Row } from "./row.ts";
import { hasSymptom } from "./symptoms.ts";

/** What is known about a store before any row runs. */
export interface StoreFacts {
  /** The version that Status reports. Null if it reports none. */
  readonly version: string | null;
  readonly knownIssues: readonly KnownIssue[];
  /** The version of a build of Go etcd that faultline has launched. Another store may report the same one. */
  readonly goEtcdVersion?: string | undefined;
  readonly deviations: readonly Deviation[];
  /** Whether the store is a build of Go etcd or etcd-ts, which must have the JSON gateway. Default: false. */
  readonly isEtcd?: boolean;
  /** Default: none. */
  readonly lacks?: readonly string[] | undefined;
}

/** Why a row that is not supported was expected not to be. */
interface Exemption {
  readonly kind: "known-bug" | "newer-call" | "lack" | "optional" | "deviation" | "previous-build";
  readonly text: string;
  /** The id of a known bug in the catalogue. */
  readonly bug?: string;
}

export interface RowResult extends RowObservation {
  readonly id: string;
  readonly title: string;
  /** The profiles whose verdict depends on this row. */
  readonly profiles: readonly Profile[];
  readonly exemption?: Exemption;
  /** The deviation that covers the way in which the row is wrong, whether or not the target declares it. */
  readonly deviation?: Deviation;
}

export interface ProfileVerdict {
  readonly profile: Profile;
  /** "yes" needs every row of the profile, apart from `exceptions`. */
  readonly answer: "yes" | "no" | "unknown";
  /** The whole verdict as one line, such as "safe under Kubernetes: no, because ...". */
  readonly summary: string;
  /** The IDs of the rows that are wrong, unsupported or hang, of those without a result, and of the exempt ones. */
  readonly failed: readonly string[];
  readonly untested: readonly string[];
  readonly exceptions: readonly string[];
}

const QUESTIONS: Readonly<Record<Profile, string>> = {
  etcd: "compatible with etcd",
  kubernetes: "safe under Kubernetes",
};

const NAMED_ROWS_MAX = 3;

export function resultOf(row: Row, observation: RowObservation, facts: StoreFacts): RowResult {
  const fallsBack = row.kubernetes === "optional" && observation.status === "unsupported";
  const profiles: readonly Profile[] = row.kubernetes === undefined || fallsBack ? ["etcd"] : ["etcd", "kubernetes"];
  const exemption = exemptionOf(row, observation, facts);
  const deviation = hasSymptom(observation, row.symptom) ? row.deviation : undefined;
  return {
    id: row.id,
    title: row.title,
    profiles,
    ...observation,
    ...(deviation && { deviation }),
    ...(exemption === null ? {} : { exemption }),
  };
}

function exemptionOf(row: Row, observation: RowObservation, facts: StoreFacts): Exemption | null {
  const { status } = observation;
  const { since, bug, deviation, symptom } = row;
  const minor = Number(/^3\.(\d+)\./.exec(facts.version ?? "")?.[1]);
  if (status === "unsupported" && since !== undefined && minor < since)
    return { kind: "newer-call", text: `added in etcd 3.${since}` };
  if (status === "unsupported" && row === GATEWAY_SERVED && facts.isEtcd !== true)
    return { kind: "optional", text: "only etcd must have one" };
  if (status === "unsupported" && facts.lacks?.includes((row.original ?? row).id))
    return { kind: "lack", text: "declared in `lacks`" };
  if (!hasSymptom(observation, symptom)) return null;
  if (bug !== undefined && hasBug(facts, bug)) return { kind: "known-bug", text: `known bug, etcd issue ${bug}`, bug };
  const isDeclared = deviation !== undefined && facts.deviations.includes(deviation);
  return isDeclared ? { kind: "deviation", text: `declared deviation ${deviation}` } : null;
}

/**
 * Whether the store is known to have the bug. If no plan can provoke it, it has no trigger, and the version decides.
 */
function hasBug({ knownIssues, goEtcdVersion }: StoreFacts, id: string): boolean {
  const bug = findBug(id);
  assert(bug !== undefined, "a row's bug is in the catalogue", { id });
  if (bug.trigger !== undefined) return knownIssues.includes(bug.trigger);
  return goEtcdVersion !== undefined && affects(bug, goEtcdVersion);
}

/** The crashes during a row, unless they are its known bug. */
export function unexplainedCrashes({ crashes = [], exemption, difference }: RowResult): readonly Crash[] {
  return exemption?.kind === "known-bug" && difference?.kind === "exit" ? [] : crashes;
}

/** Whether the row's result bears on the verdict for `profile`. */
function countsFor(profile: Profile, { profiles, unread }: RowResult): boolean {
  return profiles.includes(profile) && !(profile === "kubernetes" && unread);
}

/** Whether Kubernetes depends on the row, and is not harmed by the way in which it is wrong. */
export function isHarmless({ profiles, unread }: RowResult): boolean {
  return unread === true && profiles.includes("kubernetes");
}

function hasFailed(result: RowResult): boolean {
  return result.status === "wrong" || result.status === "unsupported" || hangs(result);
}

/**
 * The verdict on one profile. `complete` are the rows of a complete run, so that one that was not selected counts as
 * untested. etcd's own bugs and versions are exceptions, but a declared deviation is still a difference from etcd,
 * and a known bug is still a danger to a kube-apiserver that does not avoid it.
 */
export function verdictOf(
  profile: Profile,
  results: readonly RowResult[],
  complete: readonly Row[],
  crashed: readonly string[] = [],
): ProfileVerdict {
  const relevant = results.filter((result) => countsFor(profile, result));
  const isException = ({ id, exemption }: RowResult): boolean =>
    exemption?.kind === "known-bug"
      ? profile === "etcd" || complete.some((row) => row.id === id && row.kubernetesAvoidsBug)
      : exemption?.kind === "newer-call";
  const failed = relevant.filter((result) => hasFailed(result) && !isException(result));
  const exceptions = relevant.filter(isException);
  const tested = new Set(results.filter((one) => one.status !== "not-tested" || hangs(one)).map(({ id }) => id));
  const untested = complete.filter((row) => (profile === "etcd" || row.kubernetes) && !tested.has(row.id));
  const answer = failed.length > 0 || crashed.length > 0 ? "no" : untested.length > 0 ? "unknown" : "yes";
  const those = (state: RowState): readonly RowResult[] =>
    rowsByHarm(failed).filter((result) => (hangs(result) ? "hanging" : result.status) === state);
  const failures = [
    ...(crashed.length === 0 ? [] : [`${crashed.join(", ")} crashed`]),
    ...clause(those("wrong"), "wrong"),
    ...clause(those("hanging"), "hanging"),
    ...clause(those("unsupported"), "unsupported"),
  ];
  const reasons = {
    no: `, because ${failures.join(", and ")}`,
    unknown: `, because ${clause(untested, "not tested")}`,
    yes: exceptions.length === 0 ? "" : `, apart from ${exceptionsText(exceptions)}`,
  };
  const ids = (rows: readonly { readonly id: string }[]): readonly string[] => rows.map(({ id }) => id);
  const omitsPowerLoss = answer === "yes" && !complete.some(({ outage }) => outage === "power-loss");
  const summary = `${QUESTIONS[profile]}: ${answer}${reasons[answer]}${omitsPowerLoss ? " (power loss not tested)" : ""}`;
  return { profile, answer, summary, failed: ids(failed), untested: ids(untested), exceptions: ids(exceptions) };
}

/** "a, b, c and 4 more are wrong", or nothing without rows. */
function clause(rows: readonly { readonly id: string }[], state: string): readonly string[] {
  if (rows.length === 0) return [];
  const names = rows.slice(0, NAMED_ROWS_MAX).map(({ id }) => id);
  const last = rows.length > names.length ? `${rows.length - names.length} more` : names.pop();
  return [names.length === 0 ? `${last} is ${state}` : `${names.join(", ")} and ${last} are ${state}`];
}

function exceptionsText(exceptions: readonly RowResult[]): string {
  const counted = (kind: Exemption["kind"], one: string, many: string): readonly string[] => {
    const { length } = exceptions.filter(({ exemption }) => exemption?.kind === kind);
    return length === 0 ? [] : [plural(length, one, many)];
  };
  return [
    ...counted("known-bug", "row with a known bug", "rows with known bugs"),
    ...counted("newer-call", "call of a later release", "calls of later releases"),
  ].join(" and ");
}

/** What happened in a row, as one line. May be empty. */
export function detailOf(result: RowResult): string {
  if (stateOf(result) === "crashing") return crashText(result);
  return hangs(result) ? `${result.detail}${repeatText(result)}` : result.detail;
}

function crashText(result: RowResult): string {
  const { crashes = [] } = result;
  const members = new Set(crashes.map(({ member }) => member));
  const reasons = new Map(crashes.map(({ reason }) => [siteOf(reason), reason]));
  return `${[...members].join(", ")} crashed: ${[...reasons.values()].join("; ")}${repeatText(result)}`;
}

function repeatText({ repeated }: RowResult): string {
  if (repeated === undefined) return "";
  const { length } = repeated.after;
  return `, and again on a new cluster${length === 0 ? "" : ` that first ran the ${plural(length, "row")} before it`}`;
}

/** The detail of a row, with what excuses it. */
export function noteOf(result: RowResult): string {
  const { exemption } = result;
  const detail = detailOf(result);
  const excuses = [...(isHarmless(result) ? ["harmless to Kubernetes"] : []), ...(exemption ? [exemption.text] : [])];
  return excuses.length === 0 ? detail : `${detail} (${excuses.join("; ")})`;
}

/** Names the deviation that would excuse the row, unless something already does. */
export function hintsOf({ deviation, exemption }: RowResult): readonly string[] {
  return deviation === undefined || exemption !== undefined ? [] : [deviationHint(deviation)];
}

/** What a row contributes to the outcome of a store that is held to `profile`. Only a known bug excuses a crash. */
export function evidenceOfRow(subject: string, result: RowResult, profile: Profile): readonly Evidence[] {
  if (unexplainedCrashes(result).length === 0) return [evidenceOfResponses(subject, result, profile)];
  const crash: Evidence = {
    ...about("row", subject),
    kind: "crash",
    summary: `During ${subject}, ${crashText(result)}`,
    failures: crashFailures(result),
  };
  // The crash explains a missing response, but not a wrong one.
  if (!hasFailed(result)) return [crash];
  const { crashes: _, ...responses } = result;
  return [evidenceOfResponses(subject, stateOf(result) === "crashing" ? responses : result, profile), crash];
}

function crashFailures({ crashes = [] }: RowResult): readonly Failure[] {
  return distinctFailures(crashes.map(({ reason }) => ({ kind: "crash", site: siteOf(reason) })));
}

/** What an entry under `known` must name. A row that was merely not tested has no failure to accept. */
function failuresOf(result: RowResult): Pick<Evidence, "failures"> {
  if (!hasFailed(result)) return {};
  if (result.difference?.kind === "exit") return { failures: crashFailures(result) };
  const name = hangs(result) ? "hang" : result.status;
  const shape = name === "wrong" && result.difference !== undefined ? { shape: shapeOf(result.difference) } : {};
  return { failures: [{ kind: "violation", check: ROW_CHECK, rule: result.id, class: name, ...shape }] };
}

/** What is wrong, as one word that is the same in every run: "error", "success", or a field such as "kvs.version". */
function shapeOf(difference: Difference): string {
  if ("path" in difference) return difference.path.replace(/\[\d+\]/g, "");
  if (difference.kind === "odd-error") return ODD_ERROR_SHAPE;
  return difference.kind === "other-error" ? "error" : "success";
}

/**
 * The failures of the `failed` rows that ended in the same way as this row's setup. A `known` entry that accepts them
 * therefore also accepts that this row was not tested.
 */
export function failuresOfSetup(
  { setup, exchanges }: RowResult,
  failed: readonly RowResult[],
): Pick<Evidence, "failures"> {
  if (setup === undefined) return {};
  const alike = failed.filter((other) => endingKey(other) === endingKey({ ...setup, exchanges }));
  return alike.length === 0 ? {} : { failures: alike.flatMap((other) => failuresOf(other).failures ?? []) };
}

/** The call, with the field that differs or else the whole response, which is then usually an error. */
function endingKey({ status, difference, exchanges }: Pick<RowResult, "status" | "difference" | "exchanges">): string {
  const last = exchanges.at(-1);
  const field = difference !== undefined && "path" in difference ? shapeOf(difference) : undefined;
  // The same error is an `odd-error` in its own row and `unsupported` in another row's setup, so both get one key.
  return JSON.stringify([
    difference?.kind === "odd-error" ? "unsupported" : status,
    last?.method,
    field ?? last?.actual,
  ]);
}

/** The rows that fail the profile, and have no exemption, the most harmful first. */
export function failedRows({
  rows,
  profile,
}: {
  readonly rows: readonly RowResult[];
  readonly profile: Profile;
}): readonly RowResult[] {
  return rowsByHarm(rows).filter((row) => evidenceOfRow(row.id, row, profile).some(({ kind }) => isFailure(kind)));
}

/** A row outside the profile can only warn. */
function evidenceOfResponses(subject: string, result: RowResult, profile: Profile): Evidence {
  const { status, exemption, durationMs, title, exchanges } = result;
  const summary = `${subject} is ${statusText(stateOf(result))}${result.detail === "" ? "" : `: ${noteOf(result)}`}`;
  if (status === "supported") return { ...about("row", subject), kind: "pass", summary, durationMs };
  const last = hasFailed(result) ? exchanges.at(-1) : undefined;
  const fields = last === undefined ? [] : (["request", "expected", "actual"] as const);
  const details = [
    `etcd: ${title}`,
    ...fields.map((field) => `${field}: ${JSON.stringify(last?.[field])}`),
    ...hintsOf(result),
  ];
  const kinds = { wrong: "violation", unsupported: "threshold", "not-tested": "inconclusive" } as const;
  const kind = classified(hangs(result) ? "liveness" : kinds[status], "no-result");
  const evidence = {
    ...about("row", subject),
    ...kind,
    ...failuresOf(result),
    ...harmField(harmOfResponses(result)),
    ...(result.isCutShort && { isCutShort: result.isCutShort }),
    ...(isGatewayRow(result) && last && lacksCall(last) && { missingInGateway: last.method }),
    ...(result.deviation && { declarable: [{ finding: result.id, deviation: result.deviation }] }),
    summary,
    details,
    durationMs,
  };
  if (!countsFor(profile, result)) return waive("outside-profile", evidence);
  if (exemption === undefined) return evidence;
  return waive(exemption.kind === "previous-build" ? "unchanged-row" : "exempt-row", evidence);
}
