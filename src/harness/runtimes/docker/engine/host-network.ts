/** What an engine means for containers that share this machine's network and folders. */
import type { UnixUser } from "../../../targets/file/programs.ts";
import type { Engine } from "./engine.ts";

/** Before this release, the "host" network of rootless Docker is a namespace of the engine's own. */
const ROOTLESS_HOST_NETWORK_SINCE = "29.5";

/** Returns what such containers need and this engine lacks, or null if it can run them. */
export function hostNetworkNeed(
  { url, product, version, isRootless }: Pick<Engine, "url" | "product" | "version" | "isRootless">,
  platform: NodeJS.Platform,
): string | null {
  if (platform !== "linux" || !url.startsWith("unix:")) return `a local engine on Linux, and this one is at ${url}`;
  const isOlder = version.localeCompare(ROOTLESS_HOST_NETWORK_SINCE, "en", { numeric: true }) < 0;
  if (product === "Docker" && isRootless && isOlder)
    return `this machine's network, which rootless Docker shares only since ${ROOTLESS_HOST_NETWORK_SINCE}, and this is ${version}`;
  return null;
}

/** The IDs that stand for this process's user in a container. A rootless engine maps its user to root. */
export function ownUserIn({ isRootless }: Pick<Engine, "isRootless">): UnixUser {
  return isRootless ? { uid: 0, gid: 0 } : { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
}
