/** The pair report's section on what moved in the server, phase by phase. */
import { type ObservedPhase, serverDifference } from "../../metrics/difference/server.ts";
import { timedGroups, timedPhases } from "../../metrics/intervals.ts";
import { redact } from "../../secrets/known.ts";
import { costBlocks, profileBlocks } from "../difference/blocks.ts";
import { type Html, html } from "../document/html.ts";
import { blockHtml } from "../document/page.ts";
import type { PairedRun, RunPair } from "./runs.ts";

/** Each phase can add a flame graph of some 300 KB. */
const PHASES_MAX = 8;

/** Null if the runs share no measured phase, or if one has no samples of the server. */
export function serverChanges(pair: RunPair): Html | null {
  const phasesOfB = observedPhases(pair[1]);
  const shared = [...observedPhases(pair[0])].filter(([label]) => phasesOfB.has(label));
  const phases = shared.slice(0, PHASES_MAX).flatMap(([label, inA]) => {
    const difference = redact(serverDifference(inA, phasesOfB.get(label) as ObservedPhase));
    if (difference === null) return [];
    const blocks = [...costBlocks(difference), ...(difference.profile ? profileBlocks(difference.profile) : [])];
    return [html`<h3>${label}</h3>${blocks.map(blockHtml)}`];
  });
  if (phases.length === 0) return null;
  const scope = shared.length > PHASES_MAX ? ` Only the first ${PHASES_MAX} of ${shared.length} phases are shown.` : "";
  const isProfiled = pair.every(({ profiles }) => profiles.length > 0);
  const advice = isProfiled ? null : html` For a differential flame graph, make both runs with <code>--profile</code>.`;
  return html`<p class="soft">These values come from one run each, and are not tested against the noise.${scope}${advice}</p>
${pair.flatMap(unreadableProfiles)}<div class="server">${phases}</div>`;
}

function observedPhases(run: PairedRun): ReadonlyMap<string, ObservedPhase> {
  const { plan, events, samples, server, timeline } = run;
  if (server === null) return new Map();
  // Phases that alternate share the server's samples, but under `--profile` they run one after the other.
  const spans =
    run.profiles.length === 0
      ? timedGroups(plan.phases, events, samples.durationNs)
      : timedPhases(plan.phases, events, samples.durationNs).map((span) => ({ ...span, label: span.phase.name }));
  const measured = spans.filter(({ phase }) => phase.measured);
  return new Map(
    measured.map((span) => {
      const files = run.profiles.find(({ phase }) => phase === span.label)?.profiles ?? [];
      const profiles = files.filter((file) => "profile" in file);
      return [span.label, { span, events, server, profiles, buckets: timeline.buckets, topology: plan.topology }];
    }),
  );
}

function unreadableProfiles({ letter, profiles: phases }: PairedRun): readonly Html[] {
  return phases
    .flatMap(({ profiles }) => profiles.filter((file) => "reason" in file))
    .map(({ path, reason }) => html`<p class="warning">Cannot read ${path} of run ${letter}: ${reason}</p>`);
}
