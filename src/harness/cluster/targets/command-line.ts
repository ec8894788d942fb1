import { basename, join } from "node:path";
import { unreachable } from "../../../base/assert.ts";
import { MEMBER_NODE_OPTIONS } from "../../../base/node-options.ts";
import type { BuildIdentity } from "../../model/build.ts";
import type { LogLevel } from "../../model/plan.ts";
import type { MemberFlags, ServerBuild } from "../cluster.ts";
import { localUrl, type MemberAddresses } from "../proxies.ts";
import { dialerEnvironment, peerAuthority } from "./dialer.ts";

const HEARTBEAT_MS = 100;
export const ELECTION_TIMEOUT_MS = 1000;

/** Programs are found as files beside this one: the harness imports nothing of the server (D10). */
export const SOURCE_ROOT: string = join(import.meta.dirname, "..", "..", "..");

/** A target as it is on this machine, ready to be started. `findProgram` (programs.ts) makes one. */
export type Program =
  /** etcd-ts; this package's own server where nothing else is said. */
  | { readonly kind: "ts"; readonly build?: ScriptBuild }
  | {
      readonly kind: "etcd";
      /** A path, or a name on the PATH. */
      readonly binary: string;
      /** "3.7.3", by its own word. */
      readonly version: string;
      /** "go1.26.8": decides about speed, too. */
      readonly compiler: string;
      /** Its `Git SHA`. Absent if it was built without one, as by a plain `go build`. */
      readonly commit?: string;
    };

/** Another etcd-ts than this package's own. */
export interface ScriptBuild {
  /** What Node is to run, and what comes before the server's flags. */
  readonly script: readonly string[];
  /** For people: "etcd-ts 0.1.0 (f09421d)". */
  readonly label: string;
  /** Absent for a mutant, which is part of this package. */
  readonly identity?: BuildIdentity;
}

/** The target is not on this machine and cannot be brought here: what, and what to do, in one line. Exit code 69. */
export class TargetError extends Error {
  override readonly name = "TargetError";
}

/** For people. */
export function programLabel(program: Program): string {
  if (program.kind === "ts") return program.build?.label ?? "etcd-ts";
  return `etcd ${program.version} (${program.compiler})`;
}

/** The program of servers that are broken on purpose. It can be told how its disk is to be, and a healthy server is one of them. */
export const MUTANTS_MAIN: string = join(SOURCE_ROOT, "mutants", "main.js");
export const HEALTHY = "healthy";

export function isToldServer(program: Program): boolean {
  return program.kind === "ts" && (program.build?.script[0] ?? MUTANTS_MAIN) === MUTANTS_MAIN;
}

/** This package's own server as one that can be told; any other stays as it is. */
export function toldProgram(program: Program): Program {
  if (program.kind !== "ts" || program.build !== undefined) return program;
  return { kind: "ts", build: { script: [MUTANTS_MAIN, HEALTHY], label: programLabel(program) } };
}

/** How many entries members keep for those that lag. Under this name it is left out where a release does not know it. */
export const CATCHUP_ENTRIES_FLAG = "--snapshot-catchup-entries?";
const KEPT_FLAG_FROM_MINOR = 6;

/** Whether members can be told how many entries they keep for those that lag; all others keep 5,000. */
export function canKeepFewEntries(build: ServerBuild): boolean {
  if (build.kind === "ts") return isToldServer(build as Program);
  return Number(build.version?.split(".")[1]) >= KEPT_FLAG_FROM_MINOR;
}

/** As words of a command line. */
export function flagWords(build: ServerBuild, flags: MemberFlags): readonly string[] {
  const known = Object.entries(flags).filter(([name]) => name !== CATCHUP_ENTRIES_FLAG || canKeepFewEntries(build));
  return known.map(([name, value]) => `${name.replace("?", "")}=${value}`);
}

export interface MemberStart {
  /** Program and arguments. */
  readonly command: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
}

/** How to start one member. `members` is the whole cluster; `flags`: beyond those that every member gets. */
export function memberStart(
  program: Program,
  member: MemberAddresses,
  members: readonly MemberAddresses[],
  runDir: string,
  logLevel: LogLevel = "info",
  flags: MemberFlags = {},
): MemberStart {
  const more = flagWords(program, flags);
  switch (program.kind) {
    case "ts": {
      const dials = [...member.dialPorts].map(([name, port]) => `${name}=${localUrl(port)}`).join(",");
      const flags = processFlags(program, member, members, runDir);
      return {
        command: [
          process.execPath,
          ...MEMBER_NODE_OPTIONS,
          ...(program.build?.script ?? [join(SOURCE_ROOT, "etcd", "main.js")]),
          ...flags,
          ...logFlags(program.kind, logLevel),
          ...more,
          "--peer-dial-override",
          dials,
        ],
        environment: memberEnvironment(),
      };
    }
    case "etcd":
      return {
        command: [
          program.binary,
          ...processFlags(program, member, members, runDir),
          ...logFlags(program.kind, logLevel),
          ...more,
        ],
        environment: dialerEnvironment(memberEnvironment(), member.socksPort),
      };
    default:
      return unreachable(program);
  }
}

/** None at the default level. Go etcd 3.4 has levels only in its newer logger, which is the only one later. */
export function logFlags(kind: Program["kind"], level: LogLevel): readonly string[] {
  if (level === "info") return [];
  return [...(kind === "etcd" ? ["--logger", "zap"] : []), "--log-level", level];
}

/** Without etcd's own variables: what a person has set for another etcd must not configure the one under test. */
export function memberEnvironment(environment: NodeJS.ProcessEnv = process.env): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !name.startsWith("ETCD_")));
}

/** True when the members find each other through the peer dialer. */
export function needsDialer(program: Program): boolean {
  return program.kind === "etcd";
}

/** Members announce their own peer URLs, so that ids do not depend on the proxies. */
export function peerUrlOf(program: Program, member: MemberAddresses): string {
  return needsDialer(program) ? `http://${peerAuthority(member)}` : localUrl(member.peerPort);
}

function processFlags(
  program: Program,
  member: MemberAddresses,
  members: readonly MemberAddresses[],
  runDir: string,
): readonly string[] {
  return etcdFlags({
    name: member.name,
    token: basename(runDir),
    dataDir: memberDataDir(runDir, member.name),
    listenPeerUrl: localUrl(member.peerPort),
    listenClientUrl: localUrl(member.clientPort),
    advertiseClientUrl: localUrl(member.proxiedClientPort),
    peerUrls: new Map(members.map((each) => [each.name, peerUrlOf(program, each)])),
  });
}

export interface EtcdSettings {
  readonly name: string;
  /** Tells clusters with equal URLs apart. */
  readonly token: string;
  readonly dataDir: string;
  readonly listenPeerUrl: string;
  readonly listenClientUrl: string;
  readonly advertiseClientUrl: string;
  /** Of every member by name, this one among them. */
  readonly peerUrls: ReadonlyMap<string, string>;
}

/** The flags every etcd knows. */
export function etcdFlags(settings: EtcdSettings): readonly string[] {
  return [
    ["--name", settings.name],
    ["--data-dir", settings.dataDir],
    ["--listen-peer-urls", settings.listenPeerUrl],
    ["--initial-advertise-peer-urls", settings.peerUrls.get(settings.name) as string],
    ["--listen-client-urls", settings.listenClientUrl],
    ["--advertise-client-urls", settings.advertiseClientUrl],
    ["--initial-cluster", [...settings.peerUrls].map(([name, url]) => `${name}=${url}`).join(",")],
    ["--initial-cluster-state", "new"],
    ["--initial-cluster-token", settings.token],
    ["--heartbeat-interval", String(HEARTBEAT_MS)],
    ["--election-timeout", String(ELECTION_TIMEOUT_MS)],
  ].flat();
}

export function memberDataDir(runDir: string, name: string): string {
  return join(runDir, "data", name);
}
