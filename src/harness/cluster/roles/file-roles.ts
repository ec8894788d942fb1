/** The roles of a target file: their commands with the placeholders replaced, and when their processes are up. */

import { authority } from "../../../base/authority.ts";
import { Exposition } from "../../../base/exposition.ts";
import { Prng } from "../../../base/prng.ts";
import { accepts } from "../../host/accepts.ts";
import { withoutOverridden } from "../../targets/command-line.ts";
import { uses } from "../../targets/file/parse.ts";
import { expand } from "../../targets/file/placeholders.ts";
import type { FoundRole } from "../../targets/file/programs.ts";
import type { CommandTemplate } from "../../targets/file/schema.ts";
import { argumentsFor } from "../../targets/security.ts";
import { LaunchError } from "../cluster.ts";
import { clientTlsOf } from "../options.ts";
import { MemberProbe } from "../probe.ts";
import { exitText, pollStartup } from "../ready.ts";
import type { Command } from "../supervisor.ts";
import { peerUrlOf } from "./layout.ts";
import type { HttpLocation, Instance, LaunchRole, RoleMember } from "./role.ts";
import { securityValues } from "./security.ts";

const PROBE_TIMEOUT_MS = 5000;
/** Short, because it delays the launch of a store that does have TLS. */
const PLAIN_TIMEOUT_MS = 1000;
const LEADER_TIMEOUT_MS = 2000;

type Limit = "readyTimeout" | "startTimeout";

/** The last role serves the clients. `members` is the size of a role that has no count. */
export function fileRoles(roles: readonly FoundRole[], members: number): readonly LaunchRole[] {
  return roles.map((found) => ({
    ...found.role,
    described: found.role,
    namePrefix: found === roles.at(-1) ? "" : `${found.name}-`,
    count: found.role.count ?? members,
    spares: 0,
    peerDialing: found.peerDialing,
    peerScheme: "http",
    image: found.image,
    user: found.account === null ? undefined : { ...found.account, name: found.user as string },
    folder: uses(found, "dir") ? found.values.get("dir") : undefined,
    stopSignal: found.stopSignal,
    withDescendants: true,
    command: (member) => startCommandOf(member.upgradedRole ?? found, member),
    prepare: (member) => prepare(found, member),
    waitUntilUp: (member) => waitUntilUp(found, member),
    responds: (member, timeoutMs) => responds(member.upgradedRole ?? found, member, timeoutMs),
    leads: async (member) => (await askLeader(member.upgradedRole ?? found, member, false)).leads,
    waitForOneLeader: (members) => waitForOneLeader(found, members),
    metricsAt: (instance) => metricsAt(found, instance),
    healthAt: (member) => healthAt(member.upgradedRole ?? found, member.instance),
  }));
}

function healthAt(found: FoundRole, instance: Instance): HttpLocation | null {
  return found.health === undefined ? null : { ...metricsAt(found, instance), path: found.health };
}

function metricsAt(found: FoundRole, { metricsPort, clientPort }: Instance): HttpLocation {
  return { port: uses(found, "metrics") ? metricsPort : clientPort, path: found.metrics };
}

/** Whether a process says that it leads, or null if it is silent, and what it answered. */
interface LeaderAnswer {
  readonly leads: boolean | null;
  readonly text: string;
}

async function askLeader(found: FoundRole, member: RoleMember, isLogged: boolean): Promise<LeaderAnswer> {
  const { leader } = found;
  if (leader === undefined) return { leads: false, text: "the role has no `leader`" };
  const silent = { leads: null, text: `there was no answer within ${LEADER_TIMEOUT_MS / 1000} s` };
  if (!("metric" in leader)) {
    const late = AbortSignal.timeout(LEADER_TIMEOUT_MS);
    const exit = await member.run(commandOf(found, member, leader), late, isLogged).catch(() => null);
    return exit === null || late.aborted ? silent : { leads: exit.code === 0, text: `${leader[0]} ${exitText(exit)}` };
  }
  const { port, path } = metricsAt(found, member.instance);
  const response = await member.httpRequest({ port, path }, LEADER_TIMEOUT_MS).catch(() => null);
  if (response?.status !== 200) return { leads: null, text: `${path} could not be read` };
  const metrics = new Exposition(response.body.toString("latin1"), [leader.metric]);
  const values = metrics.series(leader.metric, leader.labels).map(({ value }) => value);
  const text = values.length === 0 ? `${path} has no such series` : `${leader.metric} is ${values.join(", ")}`;
  return { leads: values.includes(1), text };
}

/** A probe that always succeeds would aim every fault at the same process, so the launch needs exactly one claim. */
async function waitForOneLeader(found: FoundRole, members: readonly RoleMember[]): Promise<void> {
  const [first] = members;
  if (found.leader === undefined || first === undefined) return;
  const askAll = async (isLogged: boolean) => {
    await first.throwIfExited();
    return await Promise.all(
      members.map(async (member) => ({ member, ...(await askLeader(found, member, isLogged)) })),
    );
  };
  const hasOne = async (): Promise<boolean> => (await askAll(false)).filter(({ leads }) => leads).length === 1;
  if (await pollStartup(hasOne, first.options.signal, found.startTimeout)) return;
  // Only this last attempt is logged, as in `waitUntilUp`.
  const answers = await askAll(true);
  const claims = answers.filter(({ leads }) => leads);
  if (claims.length === 1) return;
  const claimants = claims.map(({ member }) => member.instance.name).join(", ") || "no process";
  const { member, text } = claims[0] ?? (answers[0] as (typeof answers)[number]);
  const rule = `its \`leader\` must hold for exactly one process ${withinLimit(found, "startTimeout")}`;
  const output = "metric" in found.leader ? "" : `; ${await member.logTail()}`;
  throw new LaunchError(
    `role ${found.name}: ${rule}, but holds for ${claimants}. On ${member.instance.name}, ${text}${output}`,
    { areAllUp: true },
  );
}

function startCommandOf(found: FoundRole, member: RoleMember): Command {
  const security = argumentsFor(member.options.security ?? [], found.argumentsFor);
  const command = commandOf(found, member, [...found.command, ...security, ...member.extraFlags]);
  return { ...command, environment: withoutOverridden(command.environment, member.extraFlags) };
}

function commandOf(found: FoundRole, member: RoleMember, [program = "", ...args]: CommandTemplate): Command {
  const values = new Map([...found.values, ...valuesOf(member), ...securityValues(member)]);
  const own = Object.entries(found.environment).map(([name, value]) => [name, expand(value, values)]);
  return {
    argv: [found.programs.get(program) ?? program, ...args.map((argument) => expand(argument, values))],
    environment: { ...Object.fromEntries(own), ...member.environment },
    image: found.image,
  };
}

/** The placeholders that differ between processes. */
function valuesOf({ instance: self, instances, dataDir }: RoleMember): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  const setAddress = (key: string, ports: readonly number[], host = self.host): void => {
    values.set(key, ports.map((port) => authority(host, port)).join(","));
    values.set(`${key}.port`, ports.join(","));
  };
  setAddress("client", [self.clientPort]);
  setAddress("peer", [self.peerPort]);
  setAddress("metrics", [self.metricsPort]);
  for (const link of self.role.links)
    setAddress(
      `link.${link}`,
      instances.flatMap(({ name, role }) => (role.name === link ? (self.linkPorts.get(name) ?? []) : [])),
      self.proxyHost,
    );
  const peers = instances.filter(({ role }) => role === self.role).map((to) => `${to.name}=${dialUrl(self, to)}`);
  return values
    .set("name", self.name)
    .set("index", String(self.index))
    .set("data", dataDir)
    .set("host", self.host)
    .set("peerUrl", peerUrlOf(self))
    .set("peers", peers.join(","));
}

/** The URL at which `from` reaches its peer `to`, or at which `to` announces itself if both are the same. */
function dialUrl(from: Instance, to: Instance): string {
  const dialPort = from.dialPorts.get(to.name);
  if (dialPort === undefined || to.role.peerDialing !== "direct") return peerUrlOf(to);
  return `http://${authority(from.proxyHost, dialPort)}`;
}

async function prepare(found: FoundRole, member: RoleMember): Promise<void> {
  member.options.signal?.throwIfAborted();
  if (found.prepare === undefined) return;
  const failure = await runAtLaunch(found, member, found.prepare, "startTimeout", true);
  if (failure !== null)
    throw new LaunchError(`the prepare command of ${member.instance.name} ${failure}; ${await member.logTail()}`);
}

async function waitUntilUp(found: FoundRole, member: RoleMember): Promise<void> {
  const { seed, signal } = member.options;
  const tls = clientTlsOf(member.options);
  const probe = found.role.hasApi ? new MemberProbe(member.clientEndpoint, new Prng(seed), { tls }) : null;
  const whyNotReady = async (isLogged: boolean): Promise<string | null> => {
    // A client that dials too early backs off, so the port is tried first.
    let reason = await whyNotUp(found, member, isLogged);
    if (reason === null && probe !== null && !(await probe.servesLinearizable(PROBE_TIMEOUT_MS))) {
      reason = "it accepts connections, but serves no linearizable read";
      await throwIfWithoutTls(found, member, probe);
    }
    await member.throwIfExited();
    return reason;
  };
  try {
    if (await pollStartup(async () => (await whyNotReady(false)) === null, signal, found.startTimeout)) return;
    // Only this last attempt is logged: the output of all of them would bury the process's own.
    const reason = await whyNotReady(true);
    if (reason === null) return;
    const late = `${member.instance.name} was not ready ${withinLimit(found, "startTimeout")}`;
    throw new LaunchError(`${late}: ${reason}; ${await member.logTail()}`);
  } finally {
    probe?.close();
  }
}

/** A store that is given an http URL ignores its certificate, and no wait would make it ready. */
async function throwIfWithoutTls(found: FoundRole, member: RoleMember, probe: MemberProbe): Promise<void> {
  const { protocol, host } = new URL(member.clientEndpoint);
  if (protocol !== "https:") return;
  const plain = new MemberProbe(`http://${host}`, new Prng(member.options.seed), { tls: undefined });
  const servesPlain = await plain.servesLinearizable(PLAIN_TIMEOUT_MS).finally(() => plain.close());
  // A store may serve both on one port, and have become ready just now.
  if (!servesPlain || (await probe.servesLinearizable(PROBE_TIMEOUT_MS))) return;
  throw new LaunchError(
    `role ${found.name}: ${member.instance.name} serves its clients only without TLS; ` +
      "write its client URL as `{scheme}://{client}`, and check `argumentsFor.tls`",
    { areAllUp: true },
  );
}

/** Returns null if the process accepts a connection and its `ready` command, if it has one, succeeds. */
async function whyNotUp(found: FoundRole, member: RoleMember, isLogged: boolean): Promise<string | null> {
  const { host, clientPort } = member.instance;
  if (!(await accepts(host, clientPort, PROBE_TIMEOUT_MS))) return `nothing listens on ${authority(host, clientPort)}`;
  if (typeof found.ready === "string") return null;
  const failure = await runAtLaunch(found, member, found.ready, "readyTimeout", isLogged);
  return failure === null ? null : `its ready command, ${found.ready[0]}, ${failure}`;
}

/** Like `whyNotUp`, after the launch, when a probe must also work in an interrupted run. */
async function responds(found: FoundRole, member: RoleMember, timeoutMs: number): Promise<boolean> {
  if (!(await accepts(member.instance.host, member.instance.clientPort, timeoutMs))) return false;
  if (typeof found.ready === "string") return true;
  const late = AbortSignal.timeout(found.readyTimeout);
  return (await member.run(commandOf(found, member, found.ready), late, false)).code === 0;
}

/** Runs a command within one of the role's timeouts. Resolves with how it failed, or with null. */
async function runAtLaunch(
  found: FoundRole,
  member: RoleMember,
  line: CommandTemplate,
  limit: Limit,
  isLogged: boolean,
): Promise<string | null> {
  const { signal } = member.options;
  signal?.throwIfAborted();
  const late = AbortSignal.timeout(found[limit]);
  const ended = signal === undefined ? late : AbortSignal.any([late, signal]);
  const exit = await member.run(commandOf(found, member, line), ended, isLogged);
  signal?.throwIfAborted();
  if (exit.code === 0) return null;
  return late.aborted ? `did not finish ${withinLimit(found, limit)}` : exitText(exit);
}

/** Names one of a role's timeouts with its value, so that an error shows which setting to raise. */
function withinLimit(found: FoundRole, limit: Limit): string {
  return `within ${found[limit] / 1000} s (${limit})`;
}
