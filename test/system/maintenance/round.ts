/** Carries a story out on a cluster of its own; after each moment every member must hold what the model says. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { GrpcError } from "../../../src/grpc/status.ts";
import { AlarmAction } from "../../../src/proto/gen/etcdserverpb.ts";
import { eventually } from "../../support/etcd-server.ts";
import { Clients, type Outcome } from "./clients.ts";
import { compareMember, compareSnapshot, learn, reached, saveSnapshot } from "./compare.ts";
import { insist, Members, QUOTA_BYTES } from "./members.ts";
import { Loss, Model } from "./model.ts";
import { BRIEF_SECONDS, type Kill, type Moment, storyOf, type Task, type Write } from "./steps.ts";

export interface RoundOptions {
  readonly seed: number;
  /** At most so many. */
  readonly moments: number;
  /** Asked before each moment. */
  readonly goesOn?: () => boolean;
  readonly say: (text: string) => void;
}

export type Deed = Task["kind"] | "kill" | "recover";

export interface RoundResult {
  /** How often each thing was done. */
  readonly deeds: Readonly<Record<Deed, number>>;
  readonly outcomes: Readonly<Record<Outcome, number>>;
  /** What was lost on which member, and where the data are; null: nothing was. */
  readonly failure: string | null;
}

interface Snapshot {
  readonly path: string;
  readonly member: number;
  /** The member was at least there when it was taken. */
  readonly revision: number;
}

const MEGABYTE = 1024 * 1024;
const PATIENT = { timeoutMs: 60_000 } as const;

/** Starts a cluster, ends it. The first loss ends the round. */
export async function playRound({ seed, moments, goesOn = () => true, say }: RoundOptions): Promise<RoundResult> {
  const story = storyOf(seed, moments);
  const members = await Members.start(story);
  const round = new Round(members);
  const { deeds, outcomes } = round;
  let at = "the start";
  try {
    await members.ready();
    for (const [number, moment] of story.moments.entries()) {
      if (!goesOn()) break;
      at = `moment ${number + 1} of seed ${seed}: ${textOf(moment)}`;
      await round.play(moment);
      say(`${at}: ${round.state}`);
    }
    await members.end();
    return { deeds, outcomes, failure: null };
  } catch (error) {
    // A process that fails is heard of before it has said why and ended.
    await new Promise((resolve) => setTimeout(resolve, 1000));
    // Whatever else went wrong went wrong because of that.
    const what = members.crashed ?? (error instanceof Loss ? error.message : (error as Error).stack);
    const afterwards = `Data and logs: ${await members.keep()}\nAgain: npm run test:maintenance -- --seed ${seed}`;
    return { deeds, outcomes, failure: `${at}:\n${what}\n${afterwards}` };
  }
}

class Round {
  readonly deeds: Record<Deed, number> = {
    ...{ compact: 0, defragment: 0, snapshot: 0, fill: 0, expire: 0, replace: 0, restore: 0, kill: 0, recover: 0 },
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

  async play({ requests, tasks, isQuiet, kill, looks }: Moment): Promise<void> {
    const clients = this.#clients.sendAll(requests);
    if (isQuiet) await clients;
    const ends = await Promise.allSettled([clients, this.#operate(tasks, kill), this.#kill(kill)]);
    for (const end of ends) if (end.status === "rejected") throw end.reason;
    if (kill?.areAway) for (const member of kill.members) this.#members.start(member);
    await this.#members.ready();
    await this.#learn();
    for (const { path, member, revision } of this.#snapshots.splice(0)) {
      await this.#about(member, "a snapshot of", () => compareSnapshot(this.#model, path, revision));
      await rm(path);
    }
    await this.#recover();
    await this.#mark();
    await this.#learn();
    const hash = this.#model.hashAt(this.#model.revision);
    for (const [member, look] of looks.entries())
      await this.#about(member, "", () => compareMember(this.#model, this.#members.at(member), look, hash));
  }

  async #about(member: number, part: string, compare: () => Promise<void>): Promise<void> {
    try {
      await compare();
    } catch (error) {
      const { message } = error as Error;
      throw new Loss(`${part} ${this.#members.names[member]}: ${message}`.trim(), { cause: error });
    }
  }

  // ------------------------------------------------------------------------------------------------------------ the killer

  async #kill(kill: Kill | null): Promise<void> {
    if (kill === null) return;
    await new Promise((resolve) => setTimeout(resolve, kill.afterMs));
    await Promise.all(kill.members.map((member) => this.#members.kill(member)));
    this.deeds.kill += kill.members.length;
    if (!kill.areAway) for (const member of kill.members) this.#members.start(member);
  }

  // ---------------------------------------------------------------------------------------------------------- the operator

  async #operate(tasks: readonly Task[], kill: Kill | null): Promise<void> {
    for (const task of tasks) {
      await this.#carryOut(task, kill?.members ?? []);
      this.deeds[task.kind]++;
    }
  }

  /** Who is killed meanwhile need not finish. */
  async #carryOut(task: Task, killed: readonly number[]): Promise<void> {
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

  /** The backup has all that was acknowledged, since nobody writes. */
  async #restore(member: number): Promise<void> {
    await this.#mark();
    await this.#learn();
    await reached(this.#members.at(member), this.#model.revision);
    const path = await this.#save(member);
    await this.#members.restore(path);
    await rm(path);
  }

  async #compact(revision: number, physical: boolean): Promise<void> {
    if (revision > this.#model.revision) return;
    const { kv } = this.#members.client;
    await insist(`compact at ${revision}`, async () => {
      try {
        await kv.compact({ revision, physical }, PATIENT);
      } catch (error) {
        if (!(error instanceof GrpcError && error.message.includes("has been compacted"))) throw error;
      }
    });
    this.#model.compact(revision);
  }

  async #defragment(member: number, isKilled: boolean): Promise<void> {
    try {
      await this.#members.at(member).maintenance.defragment(PATIENT);
    } catch (error) {
      if (isKilled && error instanceof GrpcError) return;
      throw new Loss(`${this.#members.names[member]} was not defragmented: ${(error as Error).message}`);
    }
  }

  /** New versions of one key, as large as can be, until there is no room for more. */
  async #fill(key: string): Promise<void> {
    for (let bytes = 0; bytes < 2 * QUOTA_BYTES; bytes += MEGABYTE)
      if ((await this.#put(key, MEGABYTE)) === "no space") return;
    throw new Loss(`${2 * QUOTA_BYTES} bytes were taken, and the quota is ${QUOTA_BYTES}`);
  }

  async #expire(): Promise<void> {
    const { lease } = this.#members.client;
    const due = this.#model.leasesOf(BRIEF_SECONDS);
    await eventually(async () => {
      const { leases } = await insist("list the leases", () => lease.list());
      return !leases.some(({ id }) => due.includes(Number(id)));
    }, `the leases ${due} end`);
  }

  /** What etcd's documentation says to do when the space is exceeded: read the revision, compact there, defragment, disarm, write. */
  async #recover(): Promise<void> {
    const { maintenance } = this.#members.client;
    const { alarms } = await insist("list the alarms", () => maintenance.alarm({}));
    if (alarms.length === 0) return;
    await this.#compact(this.#model.revision, true);
    for (const member of this.#members.names.keys()) await this.#defragment(member, false);
    for (const { memberId, alarm } of alarms)
      await insist("disarm", () => maintenance.alarm({ action: AlarmAction.DEACTIVATE, memberId, alarm }));
    const outcome = await this.#put("large/after", MEGABYTE);
    if (outcome === "no space") throw new Loss("there is no room after a compaction, defragmentation and disarming");
    this.deeds.recover++;
  }

  /** A last write: a member that has it has all that was asked for before. */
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

  async #learn(): Promise<void> {
    const { kv } = this.#members.client;
    const { header } = await insist("read the revision", () => kv.range({ key: Buffer.from("mark"), countOnly: true }));
    // Another one each time.
    const teacher = this.#written % this.#members.names.length;
    const revision = header?.revision ?? 0;
    await this.#about(teacher, "", () => learn(this.#model, this.#members.at(teacher), revision));
  }
}

function textOf({ tasks, isQuiet, kill }: Moment): string {
  const names = (members: readonly number[]): string => members.map((member) => `n${member + 1}`).join(" ");
  const parts = tasks.map((task) => {
    if (task.kind === "compact") return `compact ${task.back} back${task.physical ? " and wait" : ""}`;
    if (task.kind === "defragment") return `defragment ${names(task.members)}`;
    if (task.kind === "expire") return "let leases expire";
    return task.kind === "fill" ? "fill to the quota" : `${task.kind} ${names([task.member])}`;
  });
  if (isQuiet) parts.unshift("when clients are quiet");
  if (kill !== null) parts.push(`kill ${names(kill.members)} after ${kill.afterMs} ms`);
  if (kill?.areAway) parts.push("start it when all is done");
  return parts.join(", ");
}
