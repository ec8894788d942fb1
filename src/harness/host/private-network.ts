/**
 * The private network namespace, which has only loopback. Packet filter rules are written nowhere else, so they never
 * touch the machine's network. A process cannot enter one itself: the command executes itself again, through
 * `unshareCommand`, and the new process calls `adoptPrivateNetwork`.
 */
import { spawnSync } from "node:child_process";
import { readlinkSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { EnvironmentError } from "../model/exit.ts";
import { onPath, programIn } from "./exec.ts";

/** The first of the groups that tell the members' connections apart. Neither Debian nor systemd allocates these. */
export const FIRST_MEMBER_GROUP = 60_900;

const COMMAND_TIMEOUT_MS = 20_000;
/** Most users' PATH lacks these. */
const SYSTEM_FOLDERS = ["/usr/sbin", "/sbin"];
const PACKAGES = { unshare: "util-linux", setpriv: "util-linux", ip: "iproute2", nft: "nftables" } as const;
/** Rules that need the same parts of the kernel as the real ones. `nft --check` does not commit them. */
const TRIAL_RULES = {
  drop: "table inet trial { chain input { type filter hook input priority 0; meta mark 1 counter drop; }; }",
  redirect: "table inet trial { chain output { type nat hook output priority -100; tcp dport 1 redirect to :2; }; }",
} as const;

/** What the rules are to do. Redirecting needs more privileges than dropping. */
export type NetworkUse = keyof typeof TRIAL_RULES;

/** The namespace that `adoptPrivateNetwork` has verified. */
let adopted: string | null = null;

/** Identifies the network namespace of this process. Null on a system that has none. */
export function currentNetwork(): string | null {
  try {
    return readlinkSync("/proc/self/ns/net");
  } catch {
    return null;
  }
}

export function isInPrivateNetwork(): boolean {
  return adopted !== null && adopted === currentNetwork();
}

/** The path of one of the programs that the namespace needs, or its name if it is missing. */
export function networkTool(name: keyof typeof PACKAGES, environment: NodeJS.ProcessEnv = process.env): string {
  return onPath(name, environment) ?? programIn(SYSTEM_FOLDERS, name) ?? name;
}

/**
 * A prefix that runs the command after it in a new network namespace. Any user but root also gets a user namespace, in
 * which it keeps its own ID and may configure that network.
 */
export function unshareCommand(environment: NodeJS.ProcessEnv = process.env): readonly string[] {
  const asUser = isRoot() ? [] : ["--map-current-user", "--keep-caps"];
  return [networkTool("unshare", environment), ...asUser, "--net", "--"];
}

/**
 * Verifies that this process is in a new namespace, and brings its loopback up. `outer` is the `currentNetwork` of the
 * process that started it. Throws `EnvironmentError`.
 */
export function adoptPrivateNetwork(outer: string): void {
  const own = currentNetwork();
  // Only a new namespace has no address at all: even a container without a network has its loopback up.
  const isNew = own !== null && own !== outer && Object.keys(networkInterfaces()).length === 0;
  if (!isNew) throw new EnvironmentError("this process is not in a new network namespace, so it changes nothing there");
  const failure = failureOf([networkTool("ip"), "link", "set", "lo", "up"]);
  if (failure !== null) throw new EnvironmentError(`cannot bring up loopback in the network namespace: ${failure}`);
  adopted = own;
}

interface Obstacle {
  readonly problem: string;
  readonly remedy: string;
}

/** Tries what `use` needs in a namespace that ends at once. Returns null if this machine and this user can do it. */
export function obstacleTo(use: NetworkUse, environment: NodeJS.ProcessEnv = process.env): Obstacle | null {
  if (process.platform !== "linux") return { problem: "only Linux has network namespaces", remedy: "run it on Linux" };
  const tool = (name: keyof typeof PACKAGES): string => networkTool(name, environment);
  const missing = (["unshare", "setpriv", "ip", "nft"] as const).find((name) => tool(name) === name);
  if (missing !== undefined)
    return { problem: `${missing} is not installed`, remedy: `install it (Debian: ${PACKAGES[missing]})` };
  if (use === "redirect" && !isRoot())
    return { problem: "only root can give each process a group of its own", remedy: "run faultline as root" };

  const privileges = isRoot()
    ? "in a container, add the capabilities SYS_ADMIN and NET_ADMIN"
    : "run faultline as root, or allow unprivileged user namespaces";
  const inNamespace = (...command: readonly string[]): string | null =>
    failureOf([...unshareCommand(environment), ...command]);
  const noNamespace = inNamespace(tool("ip"), "link", "set", "lo", "up");
  if (noNamespace !== null) return { problem: noNamespace, remedy: privileges };
  const noRules = inNamespace(tool("nft"), "--check", TRIAL_RULES[use]);
  if (noRules !== null)
    return { problem: `nft: ${noRules}`, remedy: "use a kernel from 5.2 on, with nftables and NAT" };
  if (use === "drop") return null;
  const noGroup = failureOf([tool("setpriv"), `--regid=${FIRST_MEMBER_GROUP}`, "--clear-groups", "true"]);
  if (noGroup === null) return null;
  return { problem: noGroup, remedy: "run faultline as the machine's root, or in a user namespace with 65,536 groups" };
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}

/** Runs a command, and returns the first line of its complaint, or null if it succeeds. */
function failureOf([program = "", ...args]: readonly string[]): string | null {
  const { status, stderr, error } = spawnSync(program, args, { encoding: "utf8", timeout: COMMAND_TIMEOUT_MS });
  if (status === 0) return null;
  return error?.message ?? (stderr.trim().split("\n", 1)[0] || `${program} exited with ${status}`);
}
