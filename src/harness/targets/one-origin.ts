/**
 * Gives all releases of a bisection one origin. Otherwise the step from a local build to an official binary, which has
 * another compiler, could be blamed on a release.
 */
import { type BuildOrigin, ORIGIN_TEXTS } from "../model/build.ts";
import type { GoEtcdTarget } from "../model/plan.ts";
import { withBuildErrors } from "./build-errors.ts";
import { suffixOf } from "./go-etcd-build.ts";
import { findBuiltRelease, mayBeBuilt } from "./go-etcd-release.ts";
import { type Lineage, sourceOf } from "./lineage.ts";
import { findOfficialEtcd } from "./official/binary.ts";
import type { Revision } from "./revision.ts";
import { type ResolveContext, TargetError } from "./target.ts";

interface UniformLineage {
  readonly lineage: Lineage;
  /** Absent if the builds can have only one origin anyway. */
  readonly origin?: BuildOrigin;
  /** Must precede the use of a revision's target. Rejects with `TargetError`, or with the signal's reason. */
  prepare(revision: Revision): Promise<unknown>;
}

/**
 * Chooses the origin, and gets both ends from it. `earlier` is that of the runs that are being continued, and is
 * preferred. Rejects with `TargetError`, or with the signal's reason.
 */
export async function withOneOrigin(
  lineage: Lineage,
  earlier: BuildOrigin | null,
  context: ResolveContext,
): Promise<UniformLineage> {
  const ends = [lineage.line[0], lineage.line.at(-1)] as [Revision, Revision];
  const target = lineage.targetOf(ends[0]);
  const source = sourceOf(target);
  if (source?.kind !== "version" || suffixOf(target as GoEtcdTarget) !== "") return asWritten(lineage);
  const choices = source.official ? [official] : choicesFor(lineage, earlier, context);
  const problems: string[] = [];
  for (const choice of choices)
    try {
      const uniform = await choice(lineage, ends, context);
      context.log(`every release of this bisection has one origin: ${ORIGIN_TEXTS[uniform.origin]}`);
      return uniform;
    } catch (error) {
      if (!(error instanceof TargetError)) throw error;
      problems.push(error.message);
    }
  throw new TargetError(problems.join("; and "));
}

/** The lineage with its targets as they are. */
export function asWritten(lineage: Lineage): UniformLineage {
  return { lineage, prepare: async () => undefined };
}

type Choice = (
  lineage: Lineage,
  ends: readonly [Revision, Revision],
  context: ResolveContext,
) => Promise<Required<UniformLineage>>;

function choicesFor({ line }: Lineage, earlier: BuildOrigin | null, context: ResolveContext): readonly Choice[] {
  if (earlier !== null) return [earlier === "source" ? built : official];
  // Without Go, the cached builds may be only the ends, which would leave the releases between them untested.
  return line.every(({ id }) => mayBeBuilt(id, context)) ? [built, official] : [official, built];
}

/** A plain release prefers a cached build, so after `prepare` it neither uses the PATH nor falls back to a download. */
const built: Choice = async (lineage, ends, context) => {
  const prepare = ({ id }: Revision): Promise<unknown> => findBuiltRelease(id, {}, context);
  for (const end of ends) await prepare(end);
  return { lineage, origin: "source", prepare };
};

const official: Choice = async (lineage, [older, newer], context) => {
  await withBuildErrors(findOfficialEtcd(older.id, context), context.signal);
  const { origin } = await withBuildErrors(findOfficialEtcd(newer.id, context), context.signal);
  const targetOf = (revision: Revision): GoEtcdTarget => ({
    ...(lineage.targetOf(revision) as GoEtcdTarget),
    source: { kind: "version", version: revision.id, official: true },
  });
  return { ...asWritten({ ...lineage, targetOf }), origin };
};
