/** Runs a scenario on a new cluster. After each step, every member must match the model. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { GrpcError } from "../../../src/grpc/status.ts";
import { AlarmAction } from "../../../src/proto/gen/etcdserverpb.ts";
import { eventually } from "../../support/etcd-server.ts";
import { Clients, type Outcome } from "./clients.ts";
import { compareMember, compareSnapshot, observeHistory, saveSnapshot, waitForRevision } from "./compare.ts";
import { Members, QUOTA_BYTES, retry } from "./members.ts";
import { Model, Violation } from "./model.ts";
import { BRIEF_SECONDS, generateScenario, type Kill, type Step, type Task, type Write } from "./steps.ts";

export interface RoundOptions {
  readonly seed: number;
  /** The maximum number of steps. */
  readonly steps: number;
  /** Called before each step. The round ends early if it returns false. */
  readonly shouldContinue?: () => boolean;
  readonly log: (text: string) => void;
}

export type Action = Task["kind"] | "kill" | "recover";

export interface RoundResult {
  /** How often each action was performed. */
  readonly actions: Readonly<Record<Action, number>>;
  readonly outcomes: Readonly<Record<Outcome, number>>;
  /** What failed on which member and where the data was kept, or null if the round passed. */
  readonly failure: string | null;
}

interface Snapshot {
  readonly path: string;
  readonly member: number;
  /** A lower bound for the snapshot's revision. */
  readonly revision: number;
}

const MEGABYTE = 1024 * 1024;
const LONG_TIMEOUT = { timeoutMs: 60_000 } as const;

/** Starts a cluster, runs the scenario of `seed` and stops the cluster. The first violation ends the round. */
export async function runRound({ seed, steps, shouldContinue = () => true, log }: RoundOptions): Promise<RoundResult> {
  const scenario = generateScenario(seed, steps);
  const members = await Members.start(scenario);
  const round = new Round(members);
  const { actions, outcomes } = round;
  let at = "the start";
  try {
    await members.ready();
    for (const [number, step] of scenario.steps.entries()) {
      if (!shouldContinue()) break;
      at = `step ${number + 1} of seed ${seed}: ${describeStep(step)}`;
      await round.play(step);
      log(`${at}: ${round.state}`);
    }
    await members.end();
    return { actions, outcomes, failure: null };
  } catch (error) {
    // Clients see a crash before the process has logged its cause and exited, so give it time.
    await new Promise((resolve) => setTimeout(resolve, 1000));
    // Report a crash in preference to the error, which is then only a consequence.
    const what = members.crashed ?? (error instanceof Violation ? error.message : (error as Error).stack);
    const hints = `Data and logs: ${await members.keep()}\nRun again: npm run program -- system/maintenance --seed ${seed}`;
    return { actions, outcomes, failure: `${at}:\n${what}\n${hints}` };
  }
}

class Round {
  readonly actions: Record<Action, number> = {
    compact: 0,
    defragment: 0,
    snapshot: 0,
    fill: 0,
    expire: 0,
    replace: 0,
    restore: 0,
    kill: 0,
    recover: 0,
  };
  readonly #members: Members;
  readonly #model = new Model();
  readonly #clients: Clients;
  #snapshots: Snapshot[] = [];
  #written = 0;

  constructor(members: Members) {
    this.#members = members;
    this.#clients = new Clients(members.client, this.#model);
  }

  get outcomes(): Readonly<Record<Outcome, number>> {
    return this.#clients.outcomes;
  }

  get state(): string {
    return `revision ${this.#model.revision}, compacted at ${this.#model.compacted}`;
  }

  async play({ requests, tasks, isQuiet, kill, readPositions }: Step): Promise<void> {
    const clients = this.#clients.sendAll(requests);
    if (isQuiet) await clients;
    const ends = await Promise.allSettled([clients, this.#operate(tasks, kill), this.#kill(kill)]);
    for (const end of ends) if (end.status === "rejected") throw end.reason;
    if (kill?.delaysRestart) for (const member of kill.members) this.#members.start(member);
    await this.#members.ready();
    await this.#syncModel();
    for (const { path, member, revision } of this.#snapshots.splice(0)) {
      await this.#checkMember(member, "a snapshot of", () => compareSnapshot(this.#model, path, revision));
      await rm(path);
    }
    await this.#recover();
    await this.#mark();
    await this.#syncModel();
    const hash = this.#model.hashAt(this.#model.revision);
    for (const [member, position] of readPositions.entries())
      await this.#checkMember(member, "", () => compareMember(this.#model, this.#members.at(member), position, hash));
  }

  async #checkMember(member: number, part: string, compare: () => Promise<void>): Promise<void> {
    try {
      await compare();
    } catch (error) {
      const { message } = error as Error;
      throw new Violation(`${part} ${this.#members.names[member]}: ${message}`.trim(), { cause: error });
    }
  }

  async #kill(kill: Kill | null): Promise<void> {
    if (kill === null) return;
    await new Promise((resolve) => setTimeout(resolve, kill.afterMs));
    await Promise.all(kill.members.map((member) => this.#members.kill(member)));
    this.actions.kill += kill.members.length;
    if (!kill.delaysRestart) for (const member of kill.members) this.#members.start(member);
  }

  async #operate(tasks: readonly Task[], kill: Kill | null): Promise<void> {
    for (const task of tasks) {
      await this.#runTask(task, kill?.members ?? []);
      this.actions[task.kind]++;
    }
  }

  /** Runs one task. A defragmentation may fail on the members in `killed`. */
  async #runTask(task: Task, killed: readonly number[]): Promise<void> {
    const { revision, compacted } = this.#model;
    switch (task.kind) {
      case "compact":
        return this.#compact(Math.max(1, compacted + 1, revision - task.back), task.physical);
      case "defragment":
        await Promise.all(task.members.map((member) => this.#defragment(member, killed.includes(member))));
        return;
      case "snapshot":
        this.#snapshots.push({ path: await this.#save(task.member), member: task.member, revision });
        return;
      case "fill":
        return this.#fill(task.key);
      case "expire":
        return this.#expire();
      case "replace":
        return this.#members.replace(task.member);
      case "restore":
        return this.#restore(task.member);
    }
  }

  async #save(member: number): Promise<string> {
    const path = join(this.#members.folder, `${++this.#written}.snapshot`);
    await saveSnapshot(this.#members.at(member), path);
    return path;
  }

  /** Restores the cluster from a member's backup. Clients are idle, so the backup holds every acknowledged write. */
  async #restore(member: number): Promise<void> {
    await this.#mark();
    await this.#syncModel();
    await waitForRevision(this.#members.at(member), this.#model.revision);
    const path = await this.#save(member);
    await this.#members.restore(path);
    await rm(path);
  }

  async #compact(revision: number, physical: boolean): Promise<void> {
    if (revision > this.#model.revision) return;
    const { kv } = this.#members.client;
    await retry(`compact at ${revision}`, async () => {
      try {
        await kv.compact({ revision, physical }, LONG_TIMEOUT);
      } catch (error) {
        if (!(error instanceof GrpcError && error.message.includes("has been compacted"))) throw error;
      }
    });
    this.#model.compact(revision);
  }

  async #defragment(member: number, isKilled: boolean): Promise<void> {
    try {
      await this.#members.at(member).maintenance.defragment(LONG_TIMEOUT);
    } catch (error) {
      if (isKilled && error instanceof GrpcError) return;
      throw new Violation(`${this.#members.names[member]} failed to defragment: ${(error as Error).message}`);
    }
  }

  /** Overwrites one key with 1 MiB values until the quota is exceeded. */
  async #fill(key: string): Promise<void> {
    for (let bytes = 0; bytes < 2 * QUOTA_BYTES; bytes += MEGABYTE)
      if ((await this.#put(key, MEGABYTE)) === "no space") return;
    throw new Violation(`${2 * QUOTA_BYTES} bytes were accepted, but the quota is ${QUOTA_BYTES}`);
  }

  async #expire(): Promise<void> {
    const { lease } = this.#members.client;
    const due = this.#model.leasesOf(BRIEF_SECONDS);
    await eventually(async () => {
      const { leases } = await retry("list the leases", () => lease.list());
      return !leases.some(({ id }) => due.includes(Number(id)));
    }, `leases ${due} expire`);
  }

  /**
   * Recovers from a NOSPACE alarm as etcd's documentation describes: compact to the current revision, defragment,
   * disarm, and check with a write.
   */
  async #recover(): Promise<void> {
    const { maintenance } = this.#members.client;
    const { alarms } = await retry("list the alarms", () => maintenance.alarm({}));
    if (alarms.length === 0) return;
    await this.#compact(this.#model.revision, true);
    for (const member of this.#members.names.keys()) await this.#defragment(member, false);
    for (const { memberId, alarm } of alarms)
      await retry("disarm", () => maintenance.alarm({ action: AlarmAction.DEACTIVATE, memberId, alarm }));
    const outcome = await this.#put("large/after", MEGABYTE);
    if (outcome === "no space") throw new Violation("still out of space after compacting, defragmenting and disarming");
    this.actions.recover++;
  }

  /** Writes a marker key as a barrier: a member that has applied it has applied all earlier requests. */
  async #mark(): Promise<void> {
    await eventually(async () => (await this.#put("mark", 20)) === "acknowledged", "a write is acknowledged");
  }

  #put(key: string, bytes: number): Promise<Outcome> {
    const value = { text: `extra ${++this.#written} `, bytes };
    const put: Write = {
      kind: "write",
      when: null,
      operations: [{ kind: "put", key, value, lease: 0 }],
      otherwise: [],
    };
    return this.#clients.send(put);
  }

  async #syncModel(): Promise<void> {
    const { kv } = this.#members.client;
    const { header } = await retry("read the revision", () => kv.range({ key: Buffer.from("mark"), countOnly: true }));
    // Vary the member whose history is read.
    const source = this.#written % this.#members.names.length;
    const revision = header?.revision ?? 0;
    await this.#checkMember(source, "", () => observeHistory(this.#model, this.#members.at(source), revision));
  }
}

function describeStep({ tasks, isQuiet, kill }: Step): string {
  const names = (members: readonly number[]): string => members.map((member) => `n${member + 1}`).join(" ");
  const parts = tasks.map((task) => {
    if (task.kind === "compact") return `compact ${task.back} revisions back${task.physical ? " (physical)" : ""}`;
    if (task.kind === "defragment") return `defragment ${names(task.members)}`;
    if (task.kind === "expire") return "let leases expire";
    return task.kind === "fill" ? "fill to the quota" : `${task.kind} ${names([task.member])}`;
  });
  if (isQuiet) parts.unshift("with idle clients");
  if (kill !== null) parts.push(`kill ${names(kill.members)} after ${kill.afterMs} ms`);
  if (kill?.delaysRestart) parts.push("restart after the tasks");
  return parts.join(", ");
}
