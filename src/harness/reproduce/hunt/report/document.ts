/** The result of a hunt, as a document. Its page adds a section for each finding. */

import { divergenceTitle } from "../../../model/divergence.ts";
import { failureText, isLogged } from "../../../model/failure.ts";
import { capitalize, clip, formatCount, formatPercent, plural } from "../../../model/format.ts";
import { issueUrl, matchText } from "../../../model/known-bug.ts";
import { headlineOf, type Outcome } from "../../../model/outcome.ts";
import type { NextStep, PagedDocument, Text } from "../../../report/document/result.ts";
import { qualifiedSummary } from "../../../report/text/caveats.ts";
import { redact } from "../../../secrets/known.ts";
import type { FileKills, SiteShare } from "../feedback/site-sweep.ts";
import type { TargetHuntResult } from "../hunt-target.ts";
import { type CauseGroup, isUnknown } from "../triage/groups.ts";
import { huntJson } from "./outcome.ts";

/** The most findings that the head names. */
const HEAD_FINDINGS_MAX = 3;
const TEXT_MAX_LENGTH = 200;

interface HuntSetup {
  /** The target as the user wrote it. */
  readonly target: string;
  readonly seed: number;
  /** The command that runs the smallest plan that is known to have a group's failure. */
  readonly commandOf: (group: CauseGroup) => string;
}

export function huntDocument(result: TargetHuntResult, outcome: Outcome, setup: HuntSetup): PagedDocument {
  const { target, seed } = setup;
  const { groups, plans } = result;
  const failing = groups.find(({ isWaived }) => !isWaived);
  const found = `${huntTitle(result)} on ${target}`;
  const ifPassed = groups.length === 0 ? found : `${found}, and nothing new`;
  const headline = failing === undefined ? headlineOf(outcome, ifPassed) : found;
  const hidden = groups.length - HEAD_FINDINGS_MAX;
  const others = outcome.reasons.filter(
    ({ subject, summary }) => !groups.some(({ cause }) => cause === subject) && !headline.includes(summary),
  );
  const doubts = failing ? [] : others.filter(({ kind }) => kind === "inconclusive").slice(0, HEAD_FINDINGS_MAX);
  const followed = outcome.status === "PASS" ? groups[0] : failing;
  const remarks: readonly Text[] = [
    ...doubts.map(qualifiedSummary),
    ...stallTexts(result),
    { text: tallyText(result, seed), style: "soft" },
    ...(result.fileKills === undefined ? [] : [sweepText(result.fileKills)]),
  ];
  return {
    name: "hunt",
    outcome,
    headline,
    proof: [
      // A secret that was cut could no longer be redacted.
      ...redact(groups.slice(0, HEAD_FINDINGS_MAX)).flatMap((group) => findingTexts(group, plans)),
      hidden > 0 ? `The report has ${plural(hidden, "more finding")}.` : null,
      ...remarks,
    ],
    // The page has a table of the findings above these.
    page: { provenance: { stores: result.stores ?? [{ name: target }] }, proof: remarks },
    ...(followed && { next: stepsFor(followed, setup) }),
    evidence: [
      ...others.filter((reason) => !doubts.includes(reason)),
      ...outcome.notes.filter(({ kind, waived }) => kind === "warning" && waived === undefined),
    ],
    json: { seed, ...huntJson(result) },
    sections: [],
    targets: [target],
  };
}

/** For example "1 unknown finding and 2 known bugs in 30 plans". */
export function huntTitle({ groups, plans }: TargetHuntResult): string {
  const unknown = groups.filter(isUnknown).length;
  const known = groups.length - unknown;
  const counts = [
    ...(unknown === 0 ? [] : [plural(unknown, "unknown finding")]),
    ...(known === 0 ? [] : [plural(known, "known bug")]),
  ];
  return `${counts.join(" and ") || "No finding"} in ${plural(plans, "plan")}`;
}

function findingTexts(group: CauseGroup, plans: number): readonly Text[] {
  const { match, count, isWaived } = group;
  const label = isUnknown(group) ? "Unknown" : isWaived ? "Known and waived" : "Known";
  const unlisted = group.symptoms.filter(({ isListed }) => !isListed).map(({ failure }) => failureText(failure));
  const ofBug = isUnknown(group) ? `${unlisted.join("; ")}, which followed a known bug` : match?.summary;
  const parts = match?.isAffected ? [ofBug] : descriptionOf(group);
  const sentences = parts.flatMap((part) => (part ? clip(part.replace(/\.?$/, "."), TEXT_MAX_LENGTH) : []));
  const finding = `${label}, in ${formatCount(count)} of ${plural(plans, "run")}: ${sentences.join(" ")}`;
  if (match === null) return [finding];
  const url = issueUrl(match.bug);
  return [finding, { text: `  The run ${matchText(match)}.`, ...(url !== null && { url }) }];
}

/** The text of a logged failure has its signature, which is all that its cause says. */
function descriptionOf({ cause, title, divergence, text, symptoms }: CauseGroup): readonly string[] {
  if (divergence !== undefined) return [title ?? divergenceTitle(divergence), capitalize(divergence.text)];
  const isLoggedCause = symptoms.some(({ failure }) => isLogged(failure) && failureText(failure) === cause);
  return isLoggedCause ? [text || cause] : [title ?? cause, text];
}

/** A stall may hide a real bug, so even a hunt that has passed names these runs in its head. */
function stallTexts({ kinds }: TargetHuntResult): readonly string[] {
  return kinds.flatMap(({ count, seeds }) => {
    if (seeds === undefined) return [];
    const kept = `${seeds.length === 1 ? "folder of seed" : "folders of seeds"} ${seeds.join(", ")}`;
    return `A stall of the host excused a failure in ${plural(count, "run")}. Run the kept ${kept} again on a quiet host.`;
  });
}

function tallyText({ plans, passed, partial, states }: TargetHuntResult, seed: number): string {
  const unverified = partial === 0 ? "" : `, and ${formatCount(partial)} more with some faults unverified`;
  return `${formatCount(passed)} of ${plural(plans, "random plan")} from seed ${seed} passed${unverified}. The hunt reached ${plural(states.length, "state")} of the cluster.`;
}

function sweepText({ firstTier, all, unsurveyed }: FileKills): Text {
  const share = ({ tried, known }: SiteShare): string =>
    `${formatCount(tried)} of ${formatCount(known)} (${formatPercent(tried / known, 0)})`;
  const sentences = [`Known file sites tested with a kill: ${share(all)}.`];
  if (firstTier.known > 0)
    sentences.push(`Sites that create, rename or remove a file, counted once for all callers: ${share(firstTier)}.`);
  if (unsurveyed.length > 0)
    sentences.push(`The true shares may be lower: the hunt has yet to survey ${unsurveyed.length} of its activities.`);
  return { text: sentences.join(" "), style: "soft" };
}

function stepsFor(group: CauseGroup, { commandOf }: HuntSetup): readonly NextStep[] {
  const fixedIn = isUnknown(group) ? null : group.match?.fixedIn;
  const plan = group.shrunk === null ? "" : " with its smallest plan";
  return [
    ...(fixedIn ? [{ text: `Upgrade to etcd ${fixedIn}, which fixes the first finding.` }] : []),
    { text: `Reproduce the first finding${plan}:`, command: commandOf(group) },
  ];
}
