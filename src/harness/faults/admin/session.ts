/** One injection of the fault `admin`: sends or abandons each request, and applies the rules to its response. */

import { isTransient } from "../../../client/errors.ts";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import type { Member } from "../../../proto/gen/etcdserverpb.ts";
import { isUnimplemented } from "../../cluster/unimplemented.ts";
import { ADMIN_RULES, type AdminRule, RULE_METRICS } from "../../model/admin.ts";
import { isLoginRefused } from "../../model/etcd-errors.ts";
import type { FaultContext } from "../fault.ts";
import { BRIEFLY, isTaskFailure, Operator } from "../members/operator.ts";
import { type AdminCall, AdminSender } from "./sender.ts";

/** Sends one kind of request through `member`, unless the cluster's state rules it out. May reject with its error. */
export type AdminRequest = (session: AdminSession, member: string) => Promise<unknown>;

export class AdminSession {
  readonly context: FaultContext;
  readonly operator: Operator;
  readonly #sender: AdminSender;
  readonly #abandonAfterMs: number | undefined;
  readonly #checked: Record<AdminRule, number> = { Refused: 0, Unchanged: 0 };
  readonly #violations = new Set<string>();
  /** The requests that succeeded, were refused as they must be, or were abandoned on purpose. */
  #completed = 0;
  #hasBug = false;

  constructor(context: FaultContext, abandonAfterMs?: number) {
    this.context = context;
    this.operator = new Operator(context);
    this.#sender = new AdminSender(context, this.operator, { isImpatient: true });
    this.#abandonAfterMs = abandonAfterMs;
  }

  /** Never rejects: the account has each of the store's errors, and those that fail the run have been recorded. */
  async run(request: AdminRequest, member: string): Promise<void> {
    try {
      await request(this, member);
    } catch (error) {
      if (isTaskFailure(error) || this.#hasBug) return;
      this.#hasBug = true;
      this.context.recordBug(error);
    }
  }

  /** Makes a call of the gRPC `method`, and resolves or rejects as it does. */
  async send<Response>(member: string, method: string, call: AdminCall<Response>): Promise<Response> {
    const response = await (this.#abandonAfterMs === undefined
      ? this.#sender.send(member, method, call)
      : this.#sendAndAbandon(member, call, this.#abandonAfterMs));
    this.#completed++;
    return response;
  }

  /**
   * Makes a call that must be refused, with any error. `what` follows the method in the finding. Resolves with the
   * response if it was accepted, and otherwise with null. It is never abandoned, because it may be valid later.
   */
  async expectRefusal<Response>(
    member: string,
    method: string,
    what: string,
    call: AdminCall<Response>,
  ): Promise<Response | null> {
    const response = await this.#sender.send(member, method, call).catch((error: unknown) => {
      if (!isRefusal(error)) throw error;
      return null;
    });
    this.#completed++;
    this.check("Refused", response === null, member, `${method} ${what}`);
    return response;
  }

  /** Calls `change` with the current members, while no other fault changes them. Skips a member without quorum. */
  async withMembers(member: string, change: (members: readonly Member[]) => Promise<unknown>): Promise<void> {
    // A member that is cut off must not hold up the others.
    if (!(await this.#sender.servesWrite(member))) return;
    await this.#sender.exclusively(async () => {
      // etcd 3.4 has no linearizable MemberList.
      if (!(await this.#sender.servesWrite(member))) return;
      const { members } = await this.operator.at(member).cluster.memberList({}, BRIEFLY);
      await change(members);
    });
  }

  servesWrite(member: string): Promise<boolean> {
    return this.#sender.servesWrite(member);
  }

  /** Counts a response to which `rule` applies, and records the first violation of each request and member. */
  check(rule: AdminRule, isMet: boolean, member: string, request: string): void {
    this.#checked[rule]++;
    const key = `${member} ${request}`;
    if (isMet || this.#violations.has(key)) return;
    this.#violations.add(key);
    this.context.recordAdminFailure({ kind: "admin-violation", rule, member, request });
  }

  /** Reports the fault's metrics. Throws if the fault has had no effect. */
  report(): void {
    const { metric } = this.context;
    metric({ name: "admin requests", value: this.#completed, unit: "count" });
    for (const rule of ADMIN_RULES)
      if (this.#checked[rule] > 0) metric({ name: RULE_METRICS[rule], value: this.#checked[rule], unit: "count" });
    if (this.#completed === 0) throw new Error("no admin request succeeded");
  }

  async #sendAndAbandon<Response>(member: string, call: AdminCall<Response>, afterMs: number): Promise<Response> {
    const { prng } = this.context;
    const timeoutMs = 1 + prng.below(afterMs);
    const options = prng.below(2) === 0 ? { signal: AbortSignal.timeout(timeoutMs) } : { timeoutMs };
    const startMs = performance.now();
    try {
      return await call(this.operator.at(member), options);
    } catch (error) {
      if (performance.now() - startMs >= timeoutMs - 1) this.#completed++;
      throw error;
    }
  }
}

/** Whether the store has looked at the request and rejected it, and not merely its call or its caller. */
function isRefusal(error: unknown): boolean {
  if (!(error instanceof GrpcError) || !error.reached || isTransient(error)) return false;
  return error.code !== StatusCode.CANCELLED && !isUnimplemented(error) && !isLoginRefused(error.message);
}
