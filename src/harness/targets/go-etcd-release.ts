/**
 * Finds a release of Go etcd. A plain release is a cached build, or else the `etcd` on the PATH, a new build with Go,
 * or the official binary, in that order.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { CommandFailure, onPath } from "../host/exec.ts";
import { ORIGIN_TEXTS } from "../model/build.ts";
import { type GoEtcdTarget, OFFICIAL_SUFFIX, type Plan, type ReleaseSpec } from "../model/plan.ts";
import { withBuildErrors } from "./build-errors.ts";
import { type BuildVariant, buildEtcd, cacheFolder, isBuildable, suffixOf } from "./go-etcd-build.ts";
import { type GoEtcd, readVersion } from "./go-etcd-version.ts";
import { overlayDigest } from "./go-overlay.ts";
import { findOfficialEtcd, whyOfficialMissing } from "./official/binary.ts";
import { allowsDownloads } from "./official/mirror.ts";
import { nativeFolder } from "./platform.ts";
import { pinned } from "./source/pinned.ts";
import { type ResolveContext, TargetError } from "./target.ts";

export const NO_GO = "there is no Go toolchain to build etcd; install Go, or name a binary with --target etcd=BINARY";

/** Rejects with `TargetError`, or with the signal's reason. A build takes minutes. */
export async function findRelease(
  { version, official }: ReleaseSpec,
  variant: BuildVariant,
  context: ResolveContext,
): Promise<GoEtcd> {
  if (official) {
    // The later runs of a command must not wait again for a source that has failed.
    const download = (): Promise<GoEtcd> => withBuildErrors(findOfficialEtcd(version, context), context.signal);
    return await pinned(`etcd@${version}${OFFICIAL_SUFFIX}`, download);
  }
  if (!isBuilt(version, variant, context)) {
    const installed = await installedRelease(version, variant, context);
    if (installed !== null) return installed;
    // The later runs of a command must not try a failed build again, which could change their binary.
    if (mayFallBack(variant, context)) return await pinned(`etcd@${version}`, () => buildOrDownload(version, context));
  }
  return await findBuiltRelease(version, variant, context);
}

/** The release as built from source, whatever the PATH has. Rejects as `findRelease` does. */
export async function findBuiltRelease(
  version: string,
  variant: BuildVariant,
  context: ResolveContext,
): Promise<GoEtcd> {
  const folder = releaseFolder(version, variant, context);
  if (!isBuilt(version, variant, context))
    await withBuildErrors(buildEtcd(version, folder, context, variant), context.signal);
  const binary = join(folder, "etcd");
  const remedy = `remove ${folder} and run again`;
  const reading = readVersion(binary, context).catch((error: unknown) => {
    throw error instanceof CommandFailure ? new TargetError(`${error.message}: ${remedy}`) : error;
  });
  const etcd = await withBuildErrors(reading, context.signal);
  if (etcd?.version === version) return { ...etcd, origin: "source" };
  throw new TargetError(`${binary} is not etcd ${version}: ${remedy}`);
}

/** Whether the cache has a build of the plain release, or Go could make one. */
export function mayBeBuilt(version: string, context: ResolveContext): boolean {
  return isBuilt(version, {}, context) || whyUnbuildable(version, context) === null;
}

/**
 * Downloads those releases of the plans that will not be built. Call it before a series, whose runs would show the
 * download and the fallback only in a passing status line. A failure is left for those runs to report.
 */
export async function downloadAhead(plans: readonly Plan[], context: ResolveContext): Promise<void> {
  const targets = plans.flatMap(({ target, runtime }) =>
    target.kind === "etcd" && runtime === "process" ? [target as GoEtcdTarget] : [],
  );
  for (const target of new Map(targets.map((one) => [JSON.stringify(one), one])).values()) {
    const { source } = target;
    if (source.kind !== "version" || suffixOf(target) !== "") continue;
    if (!source.official && mayBeBuilt(source.version, context)) continue;
    await findRelease(source, {}, context).catch((error: unknown) => {
      if (!(error instanceof TargetError || context.signal.aborted)) throw error;
    });
  }
}

/** Why `findRelease` is sure to fail, or null. The only program that this may run is the `etcd` on the PATH. */
export async function whyReleaseMissing(
  { version, official }: ReleaseSpec,
  variant: BuildVariant,
  context: ResolveContext,
): Promise<string | null> {
  const { environment } = context;
  if (official) return whyOfficialMissing(version, environment);
  if (onPath("go", environment) !== null || isBuilt(version, variant, context)) return null;
  if ((await installedRelease(version, variant, context)) !== null) return null;
  if (!mayFallBack(variant, context)) return NO_GO;
  const reason = whyOfficialMissing(version, environment);
  return reason === null ? null : `there is no Go toolchain to build etcd, and ${reason}`;
}

async function buildOrDownload(version: string, context: ResolveContext): Promise<GoEtcd> {
  let obstacle = whyUnbuildable(version, context);
  if (obstacle === null)
    try {
      return await findBuiltRelease(version, {}, context);
    } catch (error) {
      if (!(error instanceof TargetError)) throw error;
      obstacle = `etcd ${version} could not be built (${error.message})`;
    }
  try {
    const etcd = await withBuildErrors(findOfficialEtcd(version, context), context.signal);
    context.log(`${obstacle}, so etcd@${version} is the ${ORIGIN_TEXTS[etcd.origin]}`);
    return etcd;
  } catch (error) {
    if (!(error instanceof TargetError)) throw error;
    throw new TargetError(`${obstacle}, and ${error.message}`);
  }
}

export function whyUnbuildable(version: string, { environment }: ResolveContext): string | null {
  if (!isBuildable(version)) return `etcd ${version} is too old to be built here`;
  return onPath("go", environment) === null ? `there is no Go toolchain to build etcd ${version}` : null;
}

/** No official binary has what a suffix asks for. */
function mayFallBack(variant: BuildVariant, { environment }: ResolveContext): boolean {
  return suffixOf(variant) === "" && allowsDownloads(environment);
}

function isBuilt(version: string, variant: BuildVariant, context: ResolveContext): boolean {
  return existsSync(join(releaseFolder(version, variant, context), "etcd"));
}

function releaseFolder(version: string, variant: BuildVariant, { environment }: ResolveContext): string {
  const overlay = variant.instrumented ? `-${overlayDigest()}` : "";
  return nativeFolder(join(cacheFolder(environment), version + suffixOf(variant) + overlay), "etcd");
}

/** The `etcd` on the PATH, if it is this release. */
async function installedRelease(
  version: string,
  variant: BuildVariant,
  context: ResolveContext,
): Promise<GoEtcd | null> {
  if (suffixOf(variant) !== "" || onPath("etcd", context.environment) === null) return null;
  const installed = await readVersion("etcd", context).catch(() => null);
  return installed?.version === version ? { ...installed, origin: "path" } : null;
}
