/** Traces the symptoms of one run to their causes. This is a pure function of the run's stored records. */
import type { Divergence } from "../model/divergence.ts";
import type { Failure } from "../model/failure.ts";
import type { BugMatch } from "../model/known-bug.ts";
import { causeName, correctedName, divergenceName, explains, familyOf, isAlike } from "./causes.ts";
import type { Diagnosis } from "./diagnosis.ts";
import type { RunFacts } from "./facts.ts";
import { type EtcdBuild, matchOf } from "./match.ts";
import { type DescribedOnset, type Onset, onsetsOf } from "./onsets.ts";
import { isOfRequests } from "./outages.ts";
import { isProvenOutage } from "./proven-outages.ts";

/** A symptom that no earlier one explains. `onsets` has it, and those that follow from it. */
interface Chain {
  readonly root: DescribedOnset;
  readonly onsets: Onset[];
  match: BugMatch | null;
}

/** Puts each of `symptoms` into exactly one diagnosis. `builds` is empty for any store but Go etcd. */
export function diagnose(
  symptoms: readonly Failure[],
  facts: RunFacts,
  builds: readonly EtcdBuild[],
): readonly Diagnosis[] {
  const all = onsetsOf(symptoms, facts);
  const chains: Chain[] = [];
  for (const onset of all) {
    const match = matchOf(onset, all, facts, builds);
    const alike = chains.find(({ onsets }) => onsets.some((earlier) => isAlike(earlier, onset, all)));
    // A symptom with evidence of a bug of its own is not taken for the consequence of another.
    const hasOwnCause = match?.isAffected === true && match.strength === "direct" && onset.atNs !== Infinity;
    const chain = alike ?? (hasOwnCause ? undefined : chains.find(({ root }) => explains(root, onset, all)));
    if (chain === undefined) chains.push({ root: onset, onsets: [onset], match });
    else chain.onsets.push(onset);
    // Of the shapes that fail together, any may be the one that shows the bug.
    if (alike !== undefined && isOfRequests(alike.root.symptom)) alike.match ??= match;
  }
  return [...Map.groupBy(chains, (chain) => nameOf(chain, facts))].map(([cause, same]) => {
    const { root, match } = same[0] as Chain;
    const own = all.filter((onset) => same.some(({ onsets }) => onsets.includes(onset)));
    const { text, counterexample = null, after } = root;
    const divergence = divergenceAmong(own, facts);
    const title = divergence && match === null ? divergenceName(divergence, facts) : correctedName(cause, root, facts);
    const shown = { ...(title !== undefined && { title }), ...(divergence && { divergence }), ...(after && { after }) };
    const isWrongState = familyOf(root, all) === "wrong state";
    const outages = isWrongState ? own.filter((onset) => isProvenOutage(onset, own, facts)) : [];
    const proven = outages.length > 0 && { provenConsequences: outages.map(({ symptom }) => symptom) };
    return { cause, ...shown, ...proven, symptoms: own.map(({ symptom }) => symptom), text, counterexample, match };
  });
}

/** The run's divergence, if the finding that proves it is one of `onsets`. */
function divergenceAmong(onsets: readonly Onset[], { verdict: { divergence } }: RunFacts): Divergence | undefined {
  const isProof = ({ symptom }: Onset): boolean =>
    symptom.kind === "violation" && symptom.check === divergence?.check && symptom.class === divergence.class;
  return onsets.some(isProof) ? divergence : undefined;
}

function nameOf({ root, onsets, match }: Chain, facts: RunFacts): string {
  if (match === null) return causeName(root, onsets, facts);
  return match.isAffected ? `etcd ${match.bug}` : `a failure like etcd ${match.bug}`;
}
