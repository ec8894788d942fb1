/** The run report's section on CPU profiles: the top functions of each profiled phase. */

import { functionOf } from "../../../metrics/difference/functions.ts";
import { profileFolders, topFunctions } from "../../../metrics/profiles.ts";
import { formatCount, formatDuration, formatPercent } from "../../../model/format.ts";
import type { Phase } from "../../../model/plan.ts";
import type { Frame, MemberProfile } from "../../../model/profile.ts";
import type { MemberSamples } from "../../../model/server.ts";
import { profilePath, readProfiles, type UnreadableProfile } from "../../../stored/profiles/files.ts";
import { type Html, hrefOf, html } from "../../document/html.ts";
import { dataTable } from "../../document/table.ts";

const FUNCTIONS_MAX = 15;

export interface PhaseProfiles {
  readonly phase: string;
  readonly profiles: readonly (MemberProfile | UnreadableProfile)[];
}

/** Reads the profiles in a run folder. Empty unless the run had `--profile`. */
export function readPhaseProfiles(
  folder: string,
  phases: readonly Phase[],
  server: { readonly members: readonly Pick<MemberSamples, "member">[] },
): readonly PhaseProfiles[] {
  const members = server.members.map(({ member }) => member);
  return [...profileFolders(phases)]
    .map(([phase, name]) => ({ phase, profiles: readProfiles(folder, name, members) }))
    .filter(({ profiles }) => profiles.length > 0);
}

export function profilesSection(phases: readonly PhaseProfiles[]): Html | null {
  if (phases.length === 0) return null;
  return html`<p class="soft after">Shares of the samples in which a member was not idle. <i>Self</i> is the time in the function itself, and <i>total</i> includes what it called.</p>
${phases.map(phaseTable)}`;
}

function phaseTable({ phase, profiles: all }: PhaseProfiles): Html {
  const profiles = all.filter((one) => "profile" in one);
  const stacks = profiles.map(({ profile }) => profile.stacks());
  const files = profiles.map((one, i) => {
    const samples = (stacks[i] ?? []).reduce((sum, stack) => sum + stack.samples, 0);
    return html`${i === 0 ? "" : "; "}<a href="${hrefOf(profilePath(one))}">${one.member}${one.format.extension}</a>, ${formatCount(samples)} samples in ${formatDuration(one.profile.durationNs)}`;
  });
  // With one member, its column would repeat that of all members.
  const members = profiles.length > 1 ? profiles.map(({ member }) => `${member} self`) : [];
  const rows = topFunctions(stacks, FUNCTIONS_MAX).map(({ frame, share, shares }) => [
    frameText(frame),
    ...[share.self, share.total, ...shares.map(({ self }) => self)].map((part) => formatPercent(part, 1)),
  ]);
  return html`<h3>${phase}</h3>
${all.filter((one) => "reason" in one).map(({ path, reason }) => html`<p class="warning">Cannot read ${path}: ${reason}</p>`)}<p class="soft after">${files}</p>
${rows.length === 0 ? null : dataTable([{ title: "function", kind: "name" }, "self", "total", ...members], rows)}
`;
}

function frameText(frame: Frame): Html {
  const { name, place } = functionOf(frame);
  return html`<code>${name}</code> <small class="soft">${place}</small>`;
}
