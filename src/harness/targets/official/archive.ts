/** The names and the checksums of etcd's release archives, as its scripts/build-binary.sh and release.sh make them. */
import { endianness } from "node:os";
import { compareVersions } from "../../policy/known-issues.ts";
import { TargetError } from "../target.ts";

export const CHECKSUMS_FILE = "SHA256SUMS";

/** A system and an architecture, as Node names them. */
interface Platform {
  readonly platform: string;
  readonly arch: string;
}

export interface ReleaseArchive {
  /** The folder that holds the programs inside the archive. */
  readonly folder: string;
  readonly file: string;
  readonly format: "tar.gz" | "zip";
}

/** The first release for each platform, by Go's names. */
const PUBLISHED_SINCE: Readonly<Record<string, string>> = {
  "linux-amd64": "0.0.0",
  "linux-arm64": "0.0.0",
  "linux-ppc64le": "0.0.0",
  "linux-s390x": "3.5.0-alpha.0",
  "darwin-amd64": "0.0.0",
  "darwin-arm64": "3.5.5",
};

/** Throws `TargetError` if etcd has published no such archive. */
export function archiveOf(version: string, { platform, arch }: Platform): ReleaseArchive {
  const goArch = arch === "x64" ? "amd64" : arch === "ppc64" && endianness() === "LE" ? "ppc64le" : arch;
  const name = `${platform}-${goArch}`;
  const since = PUBLISHED_SINCE[name];
  if (since === undefined || compareVersions(version, since) < 0) {
    const later = since === undefined ? "" : `choose ${since} or newer, `;
    throw new TargetError(
      `etcd ${version} has no official binary for ${name}: ${later}build etcd@${version} with Go, or use etcd=BINARY`,
    );
  }
  const folder = `etcd-v${version}-${name}`;
  const format = platform === "linux" ? "tar.gz" : "zip";
  return { folder, file: `${folder}.${format}`, format };
}

/** The checksums of `file` in the output of `shasum -a 256`, in lower case. A correct list has one. */
export function checksumsIn(checksums: string, file: string): readonly string[] {
  return checksums.split("\n").flatMap((line) => {
    const [, checksum, name] = /^([0-9a-f]{64}) [ *]?(?:\.\/)?(\S+)$/i.exec(line.trim()) ?? [];
    return checksum !== undefined && name === file ? checksum.toLowerCase() : [];
  });
}
