/** Candidates and observers of elections in etcd's Election service, which record every request and response. */
import { Election } from "../../../../proto/gen/rpc.ts";
import {
  CampaignRequest,
  type LeaderKey,
  LeaderRequest,
  ProclaimRequest,
  type ProclaimResponse,
  ResignRequest,
} from "../../../../proto/gen/v3electionpb.ts";
import { ETCD_MESSAGES } from "../../../model/etcd-errors.ts";
import { Pauses } from "../../pause.ts";
import { leaseName } from "../../values.ts";
import { Contenders, type LockAttempt, type LockPlan, type LocksContext, RETRY_MS, showHead } from "./contenders.ts";

const encoder = new TextEncoder();

export class Campaigns extends Contenders {
  readonly #context: LocksContext;

  constructor(plan: LockPlan, context: LocksContext) {
    super(plan, context, "election-");
    this.#context = context;
  }

  /** Also observes every election through every member. */
  override async run(ended: AbortSignal): Promise<void> {
    const pauses = new Pauses(this.#context.clock, ended);
    const observers = this.names.flatMap((name) =>
      this.#context.members.map(async (_, member) => {
        while (!pauses.over) {
          await this.#observe(member, name);
          await pauses.wait(RETRY_MS);
        }
      }),
    );
    await Promise.all([super.run(ended), ...observers]);
  }

  protected async takeTurn(attempt: LockAttempt, held: () => Promise<void>): Promise<boolean> {
    const { lease, name } = attempt;
    const value = `${leaseName(lease)}/0`;
    const request = CampaignRequest.create({ name: encoder.encode(name), lease, value: encoder.encode(value) });
    const elected = await this.send(attempt, Election.Campaign, request, {
      action: "campaign",
      value,
      show: ({ leader }) => ({ revision: leader?.rev ?? 0 }),
    });
    if (elected === null) return false;
    const { leader } = elected;
    await Promise.all([this.readWaitQueue(attempt, await this.#proclaim(attempt, leader, 1)), held()]);
    await this.#askLeader(attempt);
    const resigned = await this.send(attempt, Election.Resign, ResignRequest.create({ leader }), { action: "resign" });
    // A former leader must neither be reported as the leader nor be able to proclaim.
    if (resigned !== null) await Promise.all([this.#askLeader(attempt), this.#proclaim(attempt, leader, 2)]);
    return true;
  }

  #proclaim(attempt: LockAttempt, leader: LeaderKey | null, number: number): Promise<ProclaimResponse | null> {
    const value = `${leaseName(attempt.lease)}/${number}`;
    const request = ProclaimRequest.create({ leader, value: encoder.encode(value) });
    return this.send(attempt, Election.Proclaim, request, { action: "proclaim", value });
  }

  /** Asks a member other than the candidate's own, which is more likely to be stale. */
  async #askLeader({ member, lease, name }: LockAttempt): Promise<void> {
    const other = { member: (member + 1) % this.#context.members.length, lease, name };
    await this.send(other, Election.Leader, LeaderRequest.create({ name: encoder.encode(name) }), {
      action: "leader",
      show: (response) => showHead(response, response.kv),
      whenEmpty: ETCD_MESSAGES.noElectionLeader,
    });
  }

  /** Records the responses of one Observe stream until it ends. */
  #observe(member: number, name: string): Promise<void> {
    const { nowNs } = this.#context;
    const startNs = nowNs();
    const connection = this.connectionTo(member);
    if (connection === null) return Promise.resolve();
    return new Promise((resolve) => {
      const stream = connection.stream(
        Election.Observe,
        {},
        {
          message: (response) => {
            const outcome = { kind: "ok", ...showHead(response, response.kv) } as const;
            this.record(member, { name, lease: "", action: "observe", startNs, endNs: nowNs(), outcome });
          },
          closed: () => {
            this.waiting.delete(stream);
            resolve();
          },
        },
      );
      this.waiting.add(stream);
      stream.send(LeaderRequest.create({ name: encoder.encode(name) }));
      stream.end();
    });
  }
}
