/** Says which file of which source is the official release for this machine, and what is known to be wrong with it. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { archiveOf, CHECKSUMS_FILE, type ReleaseArchive } from "./archive.ts";
import { MIRROR_VARIABLE, type ReleaseSource, releaseSourceOf } from "./mirror.ts";

export interface OfficialRelease {
  readonly version: string;
  readonly archive: ReleaseArchive;
  readonly source: ReleaseSource;
}

/** Throws `TargetError` for an unsupported platform or an invalid mirror. */
export function officialRelease(version: string, environment: NodeJS.ProcessEnv): OfficialRelease {
  return { version, archive: archiveOf(version, process), source: releaseSourceOf(environment) };
}

/** Why the download is sure to fail, or null. Only a folder can tell that without a request. */
export function whyNotInSource(release: OfficialRelease): string | null {
  const { version, archive, source } = release;
  if (source.kind !== "folder") return null;
  // The path is not quoted, because it may be a URL with a password that lacks its scheme.
  if (!existsSync(source.path)) return `${MIRROR_VARIABLE} is neither an https URL nor an existing folder: correct it`;
  const lacking = [archive.file, CHECKSUMS_FILE].find((file) => !existsSync(join(source.path, `v${version}`, file)));
  return lacking === undefined ? null : lacksFileText(release, lacking);
}

export function lacksFileText({ version, source }: OfficialRelease, file: string): string {
  const remedy = source.origin === "mirror" ? "add that file to the mirror" : "build that release from source";
  return `${source.name} has no v${version}/${file}: check the version, or ${remedy}`;
}
