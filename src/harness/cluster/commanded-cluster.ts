/** A running cluster that the user has confirmed as disposable, whose faults are the commands of its target file. */
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { nodeClock } from "../../env/node/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import { runCommand } from "../host/exec.ts";
import { appendToLog } from "../host/log-file.ts";
import { type ExternalFileTarget, memberNames, roleOf } from "../model/plan.ts";
import { type Action, REVERSALS } from "../model/roles.ts";
import { redactOutput } from "../secrets/known.ts";
import { type FoundCommands, findCommands } from "../targets/file/commands.ts";
import { TARGET_FILE } from "../targets/file/kind.ts";
import { describeTarget } from "../targets/resolve.ts";
import type { ClusterBuilds, Isolator, LaunchedCluster } from "./cluster.ts";
import type { MemberDisks } from "./disk-faults.ts";
import { type Connected, connectEndpoints, type EndpointsOptions, ExternalCluster } from "./external-cluster.ts";
import { memberLogFile } from "./paths.ts";

const COMMAND_TIMEOUT_MS = 60_000;
/** How long a member may take to respond before a command, and to fall silent after it. */
const EFFECT_TIMEOUT_MS = 15_000;
const READ_TIMEOUT_MS = 1000;
const EFFECT_POLLING = { clock: nodeClock, intervalMs: 100, timeoutMs: EFFECT_TIMEOUT_MS };
const NO_ACCESS = "faultline reaches this cluster only through its target file's commands";

const refuse = (): Promise<never> => Promise.reject(new Error(NO_ACCESS));

/**
 * Connects to the target's members. The caller must have the user's confirmation. Each command's output is
 * logged in `runDir`. Rejects with `TargetError`.
 */
export async function connectDisposable(
  target: ExternalFileTarget,
  runDir: string,
  options: EndpointsOptions,
): Promise<ExternalCluster> {
  const commands = findCommands(target, process.env);
  return await connectEndpoints(options, (connected) => new CommandedCluster(connected, target, commands, runDir));
}

class CommandedCluster extends ExternalCluster implements LaunchedCluster {
  override readonly launched: this = this;
  readonly proxyUrl = "";
  readonly builds: ClusterBuilds;
  readonly spares = [];
  readonly disks: MemberDisks = {
    fill: refuse,
    unfill: refuse,
    freeBytes: refuse,
    slow: refuse,
    dropUnsyncedWrites: refuse,
    unsyncedBytes: refuse,
    cutPower: refuse,
    corrupt: refuse,
  };
  readonly isolator: Isolator = {
    isolate: (member) => this.#isolate(member),
    rejoin: (member) => this.#reverse("rejoin", member),
    isCutOff: (member) => this.#isCutOff(member),
  };
  readonly setTarget = refuse;
  readonly prepareToJoin = refuse;
  readonly removeSpare = refuse;
  readonly #commands: FoundCommands;
  readonly #runDir: string;
  readonly #log: Connected["log"];
  /** The actions that are still needed to leave the cluster as it was found, by "ACTION MEMBER". */
  readonly #pending = new Map<string, readonly [Action, string]>();

  constructor(connected: Connected, target: ExternalFileTarget, commands: FoundCommands, runDir: string) {
    super({ ...connected, names: memberNames(connected.endpoints.length) });
    const role = roleOf(target);
    this.builds = { initial: { ...describeTarget(target, [TARGET_FILE]), ...(role && { role }) }, others: new Map() };
    this.#commands = commands;
    this.#runDir = runDir;
    this.#log = connected.log;
    for (const { name } of this.members) this.#setRunning(name, true);
  }

  override async leader(onLeaderless?: (member: string, term: number) => void): ReturnType<LaunchedCluster["leader"]> {
    return this.builds.initial.role?.hasLeader ? await super.leader(onLeaderless) : null;
  }

  logFile(member: string): string {
    return memberLogFile(this.#runDir, member);
  }

  /** The members' exits cannot be observed, so none of them needs to be allowed. */
  allowCrash(): void {}

  expectRemoval(): void {}

  kill(member: string): Promise<void> {
    return this.#takeDown("kill", member);
  }

  terminate(member: string): Promise<void> {
    return this.#takeDown("stop", member);
  }

  async restart(member: string): Promise<void> {
    await this.#reverse("start", member);
    this.#setRunning(member, true);
  }

  async pause(member: string): Promise<void> {
    await this.#waitForResponse("pause", member);
    await this.#disrupt("pause", member);
    await this.#waitForSilence("pause", member);
  }

  resume(member: string): Promise<void> {
    return this.#reverse("resume", member);
  }

  async isPaused(member: string): Promise<boolean> {
    return (await this.probeOf(member).status()) === null;
  }

  /** Tries once more to reverse what a fault could not, before the run's keys are deleted. */
  override async stop(): Promise<void> {
    for (const [action, member] of [...this.#pending.values()])
      await this.#reverse(action, member).catch(() => undefined);
    this.#warnOfPending();
    await super.stop();
  }

  override killAll(): void {
    this.#warnOfPending();
    super.killAll();
  }

  async #takeDown(action: "kill" | "stop", member: string): Promise<void> {
    // A paused member is silent already, and may not act on the command until it runs again.
    await this.resume(member);
    await this.#waitForResponse(action, member);
    // A command that fails may have stopped the member all the same, so it counts as down and is started again.
    this.#setRunning(member, false);
    await this.#disrupt(action, member);
    await this.#waitForSilence(action, member);
  }

  /** A member that had no leader before proves nothing by having none afterwards. */
  async #isolate(member: string): Promise<void> {
    const isFirst = this.#pending.size === 0;
    if (isFirst && !(await pollUntil(() => this.servesLinearizable(member, READ_TIMEOUT_MS), EFFECT_POLLING)))
      throw new Error(`${member} served no read even before the isolate command, so its effect could not be seen`);
    await this.#disrupt("isolate", member);
  }

  /** Silence proves a command's effect only if the member responded before it, or before an earlier one in force. */
  async #waitForResponse(action: Action, member: string): Promise<void> {
    if (this.#silenced.includes(member)) return;
    if (await pollUntil(async () => (await this.probeOf(member).status()) !== null, EFFECT_POLLING)) return;
    throw new Error(`${member} did not respond even before the ${action} command, so its effect could not be seen`);
  }

  async #waitForSilence(action: Action, member: string): Promise<void> {
    if (await pollUntil(async () => (await this.probeOf(member).status()) === null, EFFECT_POLLING)) return;
    throw new Error(`${member} still responds ${EFFECT_TIMEOUT_MS / 1000} s after the ${action} command`);
  }

  /** The members that a command has killed, stopped or paused. */
  get #silenced(): readonly string[] {
    return [...this.#pending.values()].flatMap(([action, member]) => (action === "rejoin" ? [] : member));
  }

  async #isCutOff(member: string): Promise<boolean> {
    if (this.#silenced.includes(member)) return false;
    // Another fault may have taken the quorum away, unless some other member still serves.
    if (this.#silenced.length > 0) {
      const others = this.members.filter(({ name }) => name !== member && !this.#silenced.includes(name));
      const served = await Promise.all(others.map(({ name }) => this.servesLinearizable(name, READ_TIMEOUT_MS)));
      if (!served.includes(true)) return false;
    }
    if (!this.builds.initial.role?.hasLeader) return !(await this.servesLinearizable(member, READ_TIMEOUT_MS));
    // Silence is no proof: a member that is merely overloaded does not respond either.
    return (await this.probeOf(member).status())?.leaderId === 0n;
  }

  async #disrupt(action: Action, member: string): Promise<void> {
    const reverse = REVERSALS[action] as Action;
    this.#pending.set(`${reverse} ${member}`, [reverse, member]);
    await this.#run(action, member);
  }

  async #reverse(action: Action, member: string): Promise<void> {
    if (!this.#pending.has(`${action} ${member}`)) return;
    await this.#run(action, member);
    this.#pending.delete(`${action} ${member}`);
  }

  /** An interrupt does not end a command: one that is cut short would leave the member in an unknown state. */
  async #run(action: Action, member: string): Promise<void> {
    const command = this.#commands(action, member);
    const options = { environment: process.env, signal: new AbortController().signal, timeoutMs: COMMAND_TIMEOUT_MS };
    this.#append(member, `${new Date().toISOString()} ${action}\n`);
    try {
      const output = await runCommand(command, options);
      if (output === null) throw new Error(`${command[0]} is not an executable program`);
      this.#append(member, output);
    } catch (error) {
      const { message } = error as Error;
      this.#append(member, `${message}\n`);
      // Reports are shared, so they get the cause without the command's arguments.
      throw new Error(redactOutput(message.replace(command.join(" "), `the ${action} command of ${member}`)));
    }
  }

  #append(member: string, text: string): void {
    try {
      mkdirSync(dirname(this.logFile(member)), { recursive: true });
      appendToLog(this.logFile(member), text);
    } catch {
      // A full disk must not keep a member from being started again.
    }
  }

  #setRunning(member: string, isRunning: boolean): void {
    if (!isRunning) this.ended.add(member);
    this.members = this.members.map((each) => (each.name === member ? { ...each, pid: isRunning ? 0 : null } : each));
  }

  #warnOfPending(): void {
    for (const [action, member] of this.#pending.values())
      this.#log(`${member} was not restored: run the ${action} command of the target file for it`);
    this.#pending.clear();
  }
}
