/** The fault `restore`: loses the cluster, and builds a new one from a backup or from one surviving member. */

import { appendFileSync, ftruncateSync } from "node:fs";
import { mkdir, open, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { assert } from "../../../base/assert.ts";
import { withTimeout } from "../../../base/with-timeout.ts";
import { type DisasterRecovery, LaunchError, lastingMemberNames } from "../../cluster/cluster.ts";
import { OUTAGE } from "../../model/consequence.ts";
import { asksForEpochs, type MemberChoice, type Plan } from "../../model/plan.ts";
import { durationOrZero } from "../../plan/duration.ts";
import type { ValidationError } from "../../plan/text.ts";
import { Maintenance } from "../admin/maintenance.ts";
import type { BuiltInFault, FaultContext } from "../fault.ts";
import { chooseMember, memberText, oneMember, validateMember } from "../members/choose.ts";
import { leaveDown, requireMembers } from "../members/lost.ts";
import { Membership } from "../members/membership.ts";
import { Operator } from "../members/operator.ts";
import { effectiveBump, pagesAt, RESTORE_CALL, restoredRevisions } from "../members/restored-state.ts";
import { waitUntilServing } from "../members/rolling.ts";
import { Cut } from "../network/cut.ts";
import { clientLinks } from "../network/links.ts";

/** More revisions than any run can lose. */
const BUMP = 1_000_000_000;
/** Timeout for saving a backup, and for restoring it. */
const BACKUP_TIMEOUT_MS = 300_000;

/** The workloads whose clients and checks cannot begin a second history. */
const UNFIT_WORKLOADS = {
  locks: "whose checks need the whole past of each wait queue; test locks with an application",
  campaigns: "whose checks need the whole past of each wait queue; test elections with an application",
  recipes: "whose checks need the whole past of each session; test recipes with an application",
  v2: "whose keys are not in a backup",
};

interface RestoreSettings {
  readonly from: "backup" | "member";
  readonly member: MemberChoice;
  readonly ageMs?: number;
  readonly bump: boolean;
}

const DEFAULT_AGE_MS = 1000;

const settings: z.ZodType<RestoreSettings> = z
  .strictObject({
    from: z
      .enum(["backup", "member"])
      .default("backup")
      .describe(
        "`backup`: restore every member from a snapshot. `member`: start one survivor with `--force-new-cluster`, and add the others to it.",
      ),
    member: oneMember
      .prefault("leader")
      .describe("The member that sends the backup or survives: its role or its name."),
    age: durationOrZero.describe("Time from the backup to the loss of the cluster. Default: 1s.").optional(),
    bump: z
      .boolean()
      .default(false)
      .describe("Add a billion to the backup's revision, and mark all older revisions as compacted."),
  })
  .transform(({ age, ...rest }) => ({ ...rest, ...(age === undefined ? {} : { ageMs: age }) }));

export const RESTORE: BuiltInFault<RestoreSettings> = {
  name: "restore",
  description:
    "Loses the cluster, and restores it from a backup taken under load or from one surviving member. It lasts until every member is back, and must be the plan's only fault on members.",
  explains: "Everything, because it stops every member.",
  settings,
  clusterNeeds: ["etcd-server", "etcd-profile"],
  // A restore loses writes by design, which most applications cannot be expected to survive unprepared.
  ranges: { weight: 0 },
  restoresFrom: ({ from }) => from,
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate: (restore, plan) => [
    ...validateMember(restore, plan),
    ...settingErrors(restore),
    ...planErrors(plan),
    ...scheduleErrors(restore, plan),
  ],
  refuse({ from, bump }, { initial }) {
    if (!initial.capabilities.includes("force-new-cluster")) return "this target cannot be restored";
    if (from === "backup" && initial.findRestoreTool === undefined)
      return "this target has no program that restores a backup: use `from: member`";
    if (bump && !initial.capabilities.includes("revision-bump"))
      return `etcd ${initial.version} cannot bump the revision, which came with 3.4.27 and 3.5.10: set \`bump: false\``;
    return null;
  },
  async inject(restore, context) {
    const { from, member: choice, ageMs = DEFAULT_AGE_MS, bump } = restore;
    const member = await chooseMember(choice, context);
    const recovery = new Recovery(restore, member, context);
    const source = memberText(choice, member);
    const backup = `a backup of ${source} that is ${ageMs} ms old, ${bump ? "with" : "without"} a revision bump`;
    return {
      members: context.cluster.members.map(({ name }) => name),
      consequence: OUTAGE,
      description: `the cluster is lost, and restored from ${from === "backup" ? backup : source}`,
      async sustain() {
        await (from === "backup" ? recovery.fromBackup() : recovery.fromMember());
        requireMembers(context.cluster, lastingMemberNames(context.cluster));
        await context.restoreListener?.reconnected();
      },
    };
  },
};

function settingErrors({ from, ageMs, bump }: RestoreSettings): readonly ValidationError[] {
  const ofBackup = [...(ageMs === undefined ? [] : ["age"]), ...(bump ? ["bump"] : [])];
  return from === "backup" ? [] : ofBackup.map((name) => ({ path: [name], message: "requires `from: backup`" }));
}

function planErrors(plan: Plan & Readonly<Record<string, unknown>>): readonly ValidationError[] {
  const messages: string[] = [];
  const restores = plan.faults.filter(({ fault }) => fault.kind === RESTORE.name);
  if (restores.length > 1 || restores.some(({ everyMs }) => everyMs !== undefined))
    messages.push("a run can restore its cluster only once");
  const other = plan.faults.find(({ fault }) => fault.kind !== RESTORE.name && fault["app"] === undefined);
  if (other !== undefined) messages.push(`cannot be combined with another fault on members, such as ${other.name}`);
  if (asksForEpochs(plan)) messages.push("cannot be combined with `epochs` or `stopEarly`: it needs the whole history");
  for (const [workload, reason] of Object.entries(UNFIT_WORKLOADS))
    if (plan[workload] != null) messages.push(`cannot be combined with the workload \`${workload}\`, ${reason}`);
  return messages.map((message) => ({ path: [], message }));
}

/** Both clusters need load: the first until it is lost, and the second however long the restore takes. */
function scheduleErrors(
  { from, ageMs = DEFAULT_AGE_MS }: RestoreSettings,
  { faults, phases }: Plan,
): readonly ValidationError[] {
  const planned = faults.find(({ fault }) => fault.kind === RESTORE.name);
  const phase = phases.find(({ name }) => name === planned?.phase);
  if (planned === undefined || phase === undefined) return [];
  const errors: ValidationError[] = [];
  const lossMs = planned.atMs + ageMs;
  if (from === "backup" && lossMs >= phase.durationMs) {
    const message = `\`at\` plus \`age\` is ${lossMs / 1000}s, but the phase "${phase.name}" lasts ${phase.durationMs / 1000}s: the cluster must be lost under load`;
    errors.push({ path: ["age"], message });
  }
  // A cluster that takes faults on demand has a single phase, which outlasts both saving and restoring.
  const outlastsRestore = phase.durationMs - lossMs > 2 * BACKUP_TIMEOUT_MS;
  if (phase === phases.at(-1) && !outlastsRestore)
    errors.push({ path: [], message: `needs a phase after "${phase.name}", so that the restored cluster gets load` });
  return errors;
}

/** The steps of one restore. Clients are kept away from the loss until the restored state has been read. */
class Recovery {
  readonly #settings: RestoreSettings;
  readonly #source: string;
  readonly #context: FaultContext;
  readonly #members: readonly string[];
  readonly #hosting: DisasterRecovery;
  readonly #clients: Cut;

  constructor(restore: RestoreSettings, source: string, context: FaultContext) {
    const { members, disasterRecovery } = context.cluster;
    assert(disasterRecovery !== undefined, "only a launched cluster is restored");
    disasterRecovery.begin(restore.from);
    this.#settings = restore;
    this.#source = source;
    this.#context = context;
    this.#members = members.map(({ name }) => name);
    this.#hosting = disasterRecovery;
    this.#clients = new Cut(context, "reject", this.#members.flatMap(clientLinks));
  }

  async fromBackup(): Promise<void> {
    const { cluster, interrupted, undo } = this.#context;
    const { ageMs = DEFAULT_AGE_MS } = this.#settings;
    undo(() => rm(this.#hosting.backupFile, { force: true }));
    const shownRevision = await this.#saveBackup();
    await delay(ageMs, undefined, { signal: interrupted });
    const sinceMs = performance.now();
    await this.#clients.place();
    const lastRevision = await this.#newestRevision();
    await this.#kill(this.#members);
    await this.#rebuild(this.#members, { sinceMs, shownRevision, lastRevision }, async () => {
      await this.#hosting.restoreBackup(this.#bump, withTimeout(interrupted, BACKUP_TIMEOUT_MS));
      await Promise.all(this.#members.map((member) => cluster.restart(member)));
    });
  }

  async fromMember(): Promise<void> {
    const { cluster, restoreListener } = this.#context;
    const survivor = this.#source;
    const others = this.#members.filter((member) => member !== survivor);
    const client = new Operator(this.#context).at(survivor);
    await restoreListener?.listSource(client);
    const { members } = await client.cluster.memberList({}, RESTORE_CALL);
    const { header } = await client.maintenance.status(RESTORE_CALL);
    const sinceMs = performance.now();
    await this.#kill(others);
    await this.#clients.place();
    const shownRevision = Math.max(header?.revision ?? 0, await this.#newestRevision());
    // Go etcd may drop the last writes of a survivor that was killed, so only a clean stop gives a bound.
    await cluster.terminate(survivor);
    restoreListener?.saved();
    await this.#rebuild([survivor], { sinceMs, shownRevision, lastRevision: shownRevision }, () =>
      this.#hosting.forceNewCluster(survivor),
    );
    const membership = new Membership(this.#context);
    for (const { name, peerUrls } of members) if (name !== survivor) await membership.noteRemoved(name, peerUrls);
    // As a voter, the second member would cost the cluster its quorum until it had caught up.
    await membership.readdRemoved(true);
  }

  get #bump(): number {
    return this.#settings.bump ? BUMP : 0;
  }

  /** Resolves with a revision that the member had reported before the request. */
  async #saveBackup(): Promise<number> {
    const { backupFile } = this.#hosting;
    const operator = new Operator(this.#context);
    await this.#context.restoreListener?.listSource(operator.at(this.#source));
    const { header } = await operator.at(this.#source).maintenance.status(RESTORE_CALL);
    await mkdir(dirname(backupFile), { recursive: true });
    const file = await open(backupFile, "a");
    // An asynchronous write would make each small chunk wait for a turn of the load generator's event loop.
    const write = (bytes: Uint8Array, offset: number): void => {
      if (offset === 0) ftruncateSync(file.fd);
      appendFileSync(file.fd, bytes);
    };
    try {
      const maintenance = new Maintenance(this.#context, operator);
      const value = await operator.untilInterrupted(() => maintenance.backUp(this.#source, write, BACKUP_TIMEOUT_MS));
      this.#context.restoreListener?.saved();
      this.#context.metric({ name: "backup", value, unit: "bytes" });
    } finally {
      await file.close();
    }
    return header?.revision ?? 0;
  }

  /** With all members down: starts `members` as a new cluster, has its state recorded, and lets the clients in. */
  async #rebuild(members: readonly string[], loss: Loss, start: () => Promise<void>): Promise<void> {
    const { cluster, interrupted, restoreListener } = this.#context;
    restoreListener?.lost(elapsedNs(loss.sinceMs));
    // Go etcd holds a request with a token until it has applied the token's Raft index, which a restore resets.
    for (const login of cluster.logins ? [cluster.logins.operator, ...cluster.logins.clients] : [])
      login.forget(login.token);
    try {
      await start();
      await Promise.all(members.map((member) => waitUntilServing(member, this.#context)));
      interrupted.throwIfAborted();
      await this.#record(members, loss);
    } catch (error) {
      if (error instanceof LaunchError && !interrupted.aborted) restoreListener?.broke(error.message);
      // No second history has begun, so a response of the new cluster would be taken for one of the old.
      await this.#kill(this.#members);
      for (const member of this.#members) leaveDown(cluster, member);
      throw error;
    }
    await this.#clients.lift();
  }

  async #record(members: readonly string[], { sinceMs, shownRevision, lastRevision }: Loss): Promise<void> {
    const downtimeNs = elapsedNs(sinceMs);
    const client = new Operator(this.#context).at(this.#source);
    const { current, restored, isCompacted } = await restoredRevisions(client, shownRevision + this.#bump);
    const bump = effectiveBump(this.#bump, restored);
    const facts = {
      from: this.#settings.from,
      member: this.#source,
      shownRevision,
      bump,
      keptRevision: restored - bump,
      revision: current,
      isCompacted,
      listedMembers: (await client.cluster.memberList({}, RESTORE_CALL)).members.length,
      startedMembers: members.length,
    };
    const read = (revision: number): ReturnType<typeof pagesAt> => pagesAt(client, revision);
    await this.#context.restoreListener?.restored({ facts, lastRevision, downtimeNs, client, read });
  }

  async #newestRevision(): Promise<number> {
    return Math.max(...Object.values(await this.#context.cluster.revisions()).map((revision) => revision ?? 0));
  }

  async #kill(members: readonly string[]): Promise<void> {
    await Promise.all(members.map((member) => this.#context.cluster.kill(member)));
  }
}

function elapsedNs(sinceMs: number): number {
  return Math.round((performance.now() - sinceMs) * 1e6);
}

/** What is known of the cluster that was lost. */
interface Loss {
  /** `performance.now()` when it stopped serving. */
  readonly sinceMs: number;
  readonly shownRevision: number;
  readonly lastRevision: number;
}
