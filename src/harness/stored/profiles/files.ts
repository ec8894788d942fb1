/** The CPU profiles in a run folder: profiles/PHASE/MEMBER.cpuprofile from etcd-ts, and MEMBER.pprof from Go etcd. */

import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import type { MemberProfile, ProfileFormat } from "../../model/profile.ts";
import { requireConfined } from "../confined-path.ts";
import { RUN_FILES } from "../run-files.ts";
import { PprofProfile } from "./pprof.ts";
import { V8Profile } from "./v8.ts";

export const PROFILE_FORMATS: readonly ProfileFormat[] = [
  { extension: ".pprof", urlPath: "/debug/pprof/profile", create: () => new PprofProfile() },
  { extension: ".cpuprofile", urlPath: "/debug/pprof/cpuprofile", create: () => new V8Profile() },
];

/** The profile's path within the run folder. The name of an external cluster's member may contain any character. */
export function profilePath({ phase, member, format }: Omit<MemberProfile, "profile">): string {
  return `${RUN_FILES.profiles}/${phase}/${encodeURIComponent(member)}${format.extension}`;
}

export function writeProfiles(folder: string, profiles: readonly MemberProfile[]): void {
  for (const one of profiles) {
    const path = join(folder, profilePath(one));
    mkdirSync(dirname(path), { recursive: true });
    replaceFile(path, one.profile.encode());
  }
}

/** A file that could not be read, by its path within the run folder. */
export interface UnreadableProfile {
  readonly path: string;
  readonly reason: string;
}

/** Reads these members' profiles of one phase. Members without one are left out. */
export function readProfiles(
  folder: string,
  phase: string,
  members: readonly string[],
): readonly (MemberProfile | UnreadableProfile)[] {
  const all = members.flatMap((member) => PROFILE_FORMATS.map((format) => ({ phase, member, format })));
  return all
    .filter((one) => existsSync(join(folder, profilePath(one))))
    .map((one) => {
      const profile = one.format.create();
      try {
        profile.add(readFileSync(requireConfined(folder, profilePath(one))));
        return { ...one, profile };
      } catch (error) {
        return { path: profilePath(one), reason: (error as Error).message };
      }
    });
}
