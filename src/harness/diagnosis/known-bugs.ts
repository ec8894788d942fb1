/** Names the known bugs of Go etcd in the verdict of a single run. */
import { isSystemError } from "../model/exit.ts";
import { failuresIn } from "../model/outcome.ts";
import type { Verdict } from "../model/verdict.ts";
import { readRunHeader } from "../stored/open-run.ts";
import { RunFileError } from "../stored/run-file-error.ts";
import { readSamples } from "../stored/run-files.ts";
import { diagnose } from "./diagnose.ts";
import type { EtcdBuild } from "./match.ts";
import { readFacts } from "./read-facts.ts";

/** Adds `knownBugs` from the records in `folder`, and changes nothing else. Unreadable records name no bug. */
export async function withKnownBugs(folder: string, verdict: Verdict): Promise<Verdict> {
  const failures = failuresIn(verdict.outcome.reasons);
  if (failures.length === 0) return verdict;
  try {
    const builds = await readEtcdBuilds(folder);
    if (builds.length === 0) return verdict;
    const diagnoses = diagnose(failures, await readFacts(folder, verdict), builds);
    const knownBugs = diagnoses.flatMap(({ match, symptoms }) => (match === null ? [] : { ...match, symptoms }));
    return knownBugs.length === 0 ? verdict : { ...verdict, knownBugs };
  } catch (error) {
    if (error instanceof RunFileError || isSystemError(error)) return verdict;
    throw error;
  }
}

/** The builds that the members started with; none for any store but Go etcd. */
async function readEtcdBuilds(folder: string): Promise<readonly EtcdBuild[]> {
  const { build } = readSamples(folder).environment;
  const header = await readRunHeader(folder);
  if (build === undefined || header.implementation !== "go-etcd") return [];
  return build.version.split(",").map((version) => ({ version: version.trim(), isRelease: build.tree === undefined }));
}
