/**
 * Clients that grant leases, attach keys, send keepalives through any member, query TTLs, and revoke or abandon them.
 */
import type { Prng } from "../../base/prng.ts";
import { ETCD_ERRORS } from "../../etcd/errors.ts";
import {
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseTimeToLiveRequest,
  PutRequest,
  type RequestOp,
  TxnRequest,
} from "../../proto/gen/etcdserverpb.ts";
import type { LeaseGuarantees } from "../checkers/lease-guarantees.ts";
import type { RaftSafety } from "../checkers/raft-safety.ts";
import { ALIVE, type ModelLease } from "../checkers/reference-leases.ts";
import { bytesOf, type ReferenceModel, textOf } from "../checkers/reference-model.ts";
import type { ResponseChecker } from "../checkers/responses.ts";
import type { LeaseMix, LeasePlan } from "../model.ts";
import type { Machine } from "../world/machine.ts";
import type { World } from "../world/world.ts";
import type { Operator } from "./operator.ts";
import type { Probes, Span } from "./probes.ts";

export interface LeaseHolderParts {
  readonly world: World;
  readonly operator: Operator;
  readonly probes: Probes;
  readonly checker: ResponseChecker;
  readonly safety: RaftSafety;
  readonly model: ReferenceModel;
  readonly guarantees: LeaseGuarantees;
}

interface HeldLease {
  readonly id: bigint;
  readonly keptUntilUs: number;
}

const LEASED_KEYS = ["l0", "l1", "l2", "l3"] as const;
/** Number of leases in use at a time; a new one replaces the oldest. */
const HELD_MAX = 5;
const LONG_MAX = 3;
/** Number of leases renewed per keepalive step. */
const RENEWALS = 3;
/** The share of acknowledged keepalives that are followed by one at about the moment at which the lease runs out. */
const LAST_MOMENT_SHARE = 0.25;
/** A leader looks for expired leases twice a second. */
const SCAN_MS = 500;
/** Leases with a TTL up to this must have expired by the end of the run. */
const SHORT_SECONDS = 10;
/** The server's minimum TTL, in election timeouts. */
const TTL_MIN_ELECTIONS = 1.5;

export class LeaseHolders {
  readonly #parts: LeaseHolderParts;
  readonly #plan: LeasePlan;
  readonly #rng: Prng;
  readonly #kinds: readonly (keyof LeaseMix)[];
  #held: HeldLease[] = [];
  /** The first few leases that outlive the run. Their TTL is queried long after their last renewal. */
  readonly #long: bigint[] = [];
  #queries = 0;
  #granted = 0;
  #written = 0;

  constructor(parts: LeaseHolderParts, plan: LeasePlan) {
    this.#parts = parts;
    this.#plan = plan;
    this.#rng = parts.world.rng("lessees");
    this.#kinds = Object.entries(plan.mix).flatMap(([kind, weight]) =>
      Array.from({ length: weight as number }, () => kind as keyof LeaseMix),
    );
    this.#next();
  }

  /** Renews the short lease that is closest to its end, and sends one more request. */
  act(machine: Machine): void {
    const { guarantees } = this.#parts;
    const [first] = this.#short().sort((a, b) => guarantees.keptUntilUs(a.id) - guarantees.keptUntilUs(b.id));
    if (first !== undefined) this.#renew(machine, first.id);
    this.#issue(machine);
  }

  /** Grants a lease with the shortest TTL, and abandons it. */
  grantShort(machine: Machine): void {
    this.#grant(machine, 1, 0);
  }

  /** Describes a short lease, all of which must expire by the end of the run; null if there is none. */
  get unexpired(): string | null {
    return describeUnexpired(this.#short()[0]);
  }

  /**
   * Describes a lease that the current leader should have expired by now; null if there is none. A keepalive without a
   * response may have extended it, so this is only a reason to wait for its end.
   */
  get overdue(): string | null {
    const { world, safety, guarantees } = this.#parts;
    const inheritedUs = safety.ledSinceUs(safety.leadingTerm) + world.scenario.electionMs * 1000;
    const isOverdue = ({ id, ttlSeconds }: ModelLease): boolean => {
      const grantedUs = Math.max(inheritedUs, guarantees.grantedUs(id)) + ttlSeconds * 1e6;
      return world.scheduler.nowUs > Math.max(grantedUs, guarantees.keptUntilUs(id)) + 2 * SCAN_MS * 1000;
    };
    return describeUnexpired(this.#short().find(isOverdue));
  }

  #short(): ModelLease[] {
    return this.#parts.model.leases.living.filter(({ ttlSeconds }) => ttlSeconds <= SHORT_SECONDS);
  }

  #next(): void {
    const { scheduler } = this.#parts.world;
    scheduler.after(this.#rng.exponential(this.#plan.everyMs * 1000), () => {
      if (this.#parts.world.hasLoad) this.#issue(this.#rng.pick(this.#parts.operator.members));
      this.#next();
    });
  }

  #issue(machine: Machine): void {
    const kind = this.#rng.pick(this.#kinds);
    const held = this.#held.length === 0 ? null : this.#rng.pick(this.#held);
    if (kind === "put") this.#put(machine, held?.id ?? 0n);
    else if (kind === "timeToLive" && held !== null) this.#timeToLive(machine, this.#leaseToQuery(held.id));
    else if (kind === "revoke" && held !== null) this.#revoke(machine, held.id);
    else if (kind === "keepAlive" && held !== null) this.#renewSome(machine);
    else this.#grant(machine);
  }

  /** Picks the lease to query: if checkpoints occur in this run, every second query is for a long lease. */
  #leaseToQuery(id: bigint): bigint {
    const { scenario } = this.#parts.world;
    const queries = this.#queries++;
    const isLong = queries % 2 === 0 && this.#plan.checkpointSeconds * 1000 < scenario.endMs;
    return (isLong ? this.#long[(queries / 2) % LONG_MAX] : undefined) ?? id;
  }

  #grant(machine: Machine, requested = this.#rng.pick(this.#plan.ttlSeconds), keptMs = this.#plan.keptMs): void {
    const { world, probes, model, checker, guarantees } = this.#parts;
    const { nowUs } = world.scheduler;
    const isServerId = this.#rng.float() < 0.2;
    const id = isServerId ? 0n : BigInt(1000 + this.#granted++);
    const ttl = Math.max(requested, Math.ceil((TTL_MIN_ELECTIONS * world.scenario.electionMs) / 1000));
    const text = `${machine.name} grant ${isServerId ? "a lease" : nameOf(id)} for ${requested} s`;
    if (!isServerId) this.#keep(id, nowUs, keptMs);
    probes.issue({
      machine,
      text,
      isLinearizable: true,
      send: ({ leases }) => leases.grant(LeaseGrantRequest.create({ id, ttl: requested })),
      check: (answer, revision, { first, last, startUs }) => {
        const lease = model.leases.get(answer.id);
        const index = lease?.granted.index ?? 0;
        const isGranted = (isServerId || answer.id === id) && index > first && index <= last;
        checker.expect(isGranted, text, () => `${nameOf(answer.id)}, which was not granted during the request`);
        const isRight = answer.ttl === ttl && lease?.ttlSeconds === ttl && revision === model.revisionAt(index);
        checker.expect(isRight, text, () => `${answer.ttl} s at revision ${revision}`);
        checker.expectDurable(text, index);
        guarantees.recordResponse(answer.id, "grant", machine.name, startUs, answer.ttl);
        if (isServerId) this.#keep(answer.id, nowUs, keptMs);
        if (ttl * 1000 > world.scenario.endMs && this.#long.length < LONG_MAX) this.#long.push(answer.id);
        return `granted ${nameOf(answer.id)}`;
      },
      checkError: (error) => checker.expect(error !== ETCD_ERRORS.leaseExists, text, () => error.message),
    });
  }

  #keep(id: bigint, nowUs: number, keptMs: number): void {
    this.#held.push({ id, keptUntilUs: nowUs + this.#rng.exponential(keptMs * 1000) });
    if (this.#held.length > HELD_MAX) this.#held.shift();
  }

  #renewSome(machine: Machine): void {
    const { nowUs } = this.#parts.world.scheduler;
    const kept = this.#held.filter(({ keptUntilUs }) => keptUntilUs > nowUs);
    for (const { id } of kept.slice(-RENEWALS)) this.#renew(machine, id);
    if (kept.length < HELD_MAX / 2) this.#grant(machine);
  }

  #renew(machine: Machine, id: bigint): void {
    const { probes, model, checker, guarantees, world } = this.#parts;
    const text = `${machine.name} keep ${nameOf(id)} alive`;
    guarantees.renewalSent(id);
    probes.issue({
      machine,
      text,
      isLinearizable: false,
      kind: "lease",
      // A lease that has run out is reported as gone only once its revocation is applied.
      mayWait: () => guarantees.keptUntilUs(id) <= world.scheduler.nowUs,
      send: ({ leases }) => leases.keepAlive({ id }),
      check: ({ ttl }, _, span) => {
        this.#expectExists(text, id, ttl > 0, span);
        checker.expect(ttl <= 0 || ttl === model.leases.get(id)?.ttlSeconds, text, () => `${ttl} s`);
        guarantees.recordResponse(id, "keepalive", machine.name, span.startUs, ttl);
        world.count(ttl > 0 ? "leases renewed" : "leases not found");
        if (ttl > 0 && ttl <= SHORT_SECONDS && this.#rng.float() < LAST_MOMENT_SHARE) this.#renewAtLastMoment(id, ttl);
        return ttl > 0 ? `alive for ${ttl} s` : "lease not found";
      },
    });
  }

  /** Unless the lease is renewed before, sends a keepalive that races with its expiry. */
  #renewAtLastMoment(id: bigint, ttlSeconds: number): void {
    const { world, guarantees, operator } = this.#parts;
    const sentUs = guarantees.renewalSentUs(id);
    const offsetMs = this.#rng.pick([20, SCAN_MS]) * (2 * this.#rng.float() - 1);
    world.scheduler.after((ttlSeconds * 1000 + offsetMs) * 1000, () => {
      if (world.hasLoad && guarantees.renewalSentUs(id) === sentUs) this.#renew(this.#rng.pick(operator.members), id);
    });
  }

  #timeToLive(machine: Machine, id: bigint): void {
    const { probes, model, checker, guarantees, world, safety } = this.#parts;
    const term = safety.leadingTerm;
    const keys = this.#rng.float() < 0.5;
    const text = `${machine.name} time to live of ${nameOf(id)}`;
    probes.issue({
      machine,
      text,
      isLinearizable: false,
      kind: "lease",
      send: ({ leases }) => leases.timeToLive(LeaseTimeToLiveRequest.create({ id, keys })),
      check: (answer, _, span) => {
        const exists = answer.ttl >= 0 || answer.grantedTtl > 0;
        this.#expectExists(text, id, exists, span);
        guarantees.recordResponse(
          id,
          "time-to-live",
          machine.name,
          span.startUs,
          exists ? Math.max(0, answer.ttl) : -1,
        );
        if (!exists) return "lease not found";
        const lease = model.leases.get(id);
        const maxMs = answer.grantedTtl * 1000 + world.scenario.electionMs;
        const isRight = answer.grantedTtl === lease?.ttlSeconds && answer.ttl * 1000 <= maxMs;
        checker.expect(isRight, text, () => `${answer.ttl} s of ${answer.grantedTtl}`);
        if (lease !== null && safety.leadingTerm === term) guarantees.checkReportedTtl(lease, term, answer.ttl);
        if (keys) this.#expectKeys(text, id, answer.keys.map(textOf), span);
        return `${answer.ttl} s left`;
      },
    });
  }

  #revoke(machine: Machine, id: bigint): void {
    const { probes, model, checker, guarantees } = this.#parts;
    const text = `${machine.name} revoke ${nameOf(id)}`;
    guarantees.revokeSent(id);
    probes.issue({
      machine,
      text,
      isLinearizable: true,
      send: ({ leases }) => leases.revoke({ id }),
      check: (_, revision, { first, last }) => {
        const index = model.leases.get(id)?.endedAt ?? ALIVE;
        const isEnded = index > first && index <= last;
        checker.expect(isEnded, text, () => `a revocation, but the lease ended at entry ${index}`);
        if (!isEnded) return "";
        checker.expect(revision === model.revisionAt(index), text, () => `revision ${revision}`);
        checker.expectDurable(text, index);
        return `revoked at ${revision}`;
      },
      checkError: (error, span) => {
        if (error === ETCD_ERRORS.leaseNotFound) this.#expectExists(text, id, false, span);
      },
    });
  }

  #put(machine: Machine, known: bigint): void {
    const { probes, model, checker } = this.#parts;
    const which = this.#rng.float();
    const first = this.#rng.below(LEASED_KEYS.length);
    const keys = [LEASED_KEYS[first], LEASED_KEYS[(first + 1) % LEASED_KEYS.length]].slice(0, which < 0.3 ? 2 : 1);
    if (which > 0.9) {
      this.#delete(machine, keys[0] as string);
      return;
    }
    const lease = which > 0.8 ? 0n : known;
    const value = `l${this.#written++}`;
    const text = `${machine.name} put ${keys.join(" and ")} = ${value} on ${nameOf(lease)}`;
    const puts = keys.map((key): RequestOp => {
      const put = PutRequest.create({ key: bytesOf(key as string), value: bytesOf(value), lease });
      return { request: { kind: "requestPut", value: put } };
    });
    probes.issue({
      machine,
      text,
      isLinearizable: true,
      send: ({ kv }) => kv.txn(TxnRequest.create({ success: puts })),
      check: (_, revision) => {
        const changes = model.changesAt(revision);
        const isThis = changes.length === keys.length && changes.every((each) => each.value === value);
        checker.expect(isThis, text, () => `revision ${revision}, which is a different write`);
        checker.expectDurable(text, model.indexOf(revision));
        return `written at ${revision}`;
      },
      checkError: (error, span) => {
        if (error === ETCD_ERRORS.leaseNotFound) this.#expectExists(text, lease, false, span);
      },
    });
  }

  #delete(machine: Machine, key: string): void {
    const { probes, model, checker } = this.#parts;
    const text = `${machine.name} delete ${key}`;
    probes.issue({
      machine,
      text,
      isLinearizable: true,
      send: ({ kv }) => kv.deleteRange(DeleteRangeRequest.create({ key: bytesOf(key) })),
      check: ({ deleted }, revision) => {
        const isThis = model.changesAt(revision).some((change) => change.key === key && change.version === 0);
        const isRight = deleted === 0 ? model.get(key, revision) === null : isThis;
        checker.expect(isRight, text, () => `${deleted} deleted at revision ${revision}`);
        return `deleted ${deleted}`;
      },
    });
  }

  #expectExists(text: string, id: bigint, exists: boolean, { visible, last }: Span): void {
    const { model, checker } = this.#parts;
    checker.expect(model.leases.mayExist(id, exists, visible, last), text, () => {
      const { granted, endedAt } = model.leases.get(id) ?? { granted: null, endedAt: ALIVE };
      const life = `granted by entry ${granted?.index ?? "none"} and ended by ${endedAt === ALIVE ? "none" : endedAt}`;
      return `"${exists ? "found" : "not found"}" between entries ${visible} and ${last}, but the lease was ${life}`;
    });
  }

  #expectKeys(text: string, id: bigint, shown: readonly string[], { visible, last }: Span): void {
    const { model, checker } = this.#parts;
    const all = model.leases.get(id)?.keys ?? [];
    const list = shown.join();
    const isTrue = all.some(({ index, keys }, i) => {
      return index <= last && (all[i + 1]?.index ?? ALIVE) > visible && keys.join() === list;
    });
    checker.expect(isTrue, text, () => `the keys ${list}, which the lease never had during the request`);
  }
}

function describeUnexpired(lease: ModelLease | undefined): string | null {
  return lease === undefined ? null : `${nameOf(lease.id)} of ${lease.ttlSeconds} s has not expired`;
}

function nameOf(id: bigint): string {
  return id === 0n ? "no lease" : `lease ${id.toString(16)}`;
}
