/**
 * Closed-loop key-value clients. Each stays with one member and waits for a response or its deadline before thinking
 * and sending the next request.
 */
import type { Prng } from "../../base/prng.ts";
import type { PendingResult } from "../../etcd/service/kv.ts";
import type { ClientRequests } from "../../etcd/service/mutation-hooks.ts";
import {
  FINAL_PHASE,
  type OperationOutcome,
  type OperationRecord,
  type OperationRequest,
  type OperationResponse,
} from "../../harness/model/history.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from "../../proto/gen/etcdserverpb.ts";
import { bytesOf } from "../checkers/reference-model.ts";
import { type ClientResponse, headOf, type KeyOperation, type ResponseChecker } from "../checkers/responses.ts";
import type { OperationKind } from "../model.ts";
import type { Machine } from "../world/machine.ts";
import type { World } from "../world/world.ts";
import type { Operator } from "./operator.ts";
import type { RequestTracker } from "./requests.ts";

/** Prefix of the keys that are recorded in the history and watched. */
export const KEY_PREFIX = "k";
const MULTI_KEYS = ["m0", "m1", "m2"] as const;
const PHASE = "load";
const FIRST_OCCASIONAL_CLIENT = 100;

interface Invocation {
  readonly client: number;
  readonly machine: Machine;
  readonly phase: string;
  readonly op: KeyOperation;
  /** The request as the history records it; null for operations that only the reference model checks. */
  readonly request: OperationRequest | null;
}

export class KeyClients {
  readonly operations: OperationRecord[] = [];
  readonly #world: World;
  readonly #operator: Operator;
  readonly #tracker: RequestTracker;
  readonly #checker: ResponseChecker;
  readonly #rng: Prng;
  readonly #kinds: readonly OperationKind[];
  readonly #keys: readonly string[];
  /** The last modRevision seen, by client and key. */
  readonly #seen = new Map<string, number>();
  /** The member that each client uses. */
  readonly #homes: Machine[];

  constructor(world: World, operator: Operator, tracker: RequestTracker, checker: ResponseChecker) {
    this.#world = world;
    this.#operator = operator;
    this.#tracker = tracker;
    this.#checker = checker;
    this.#rng = world.rng("load");
    this.#kinds = Object.entries(world.scenario.load.mix).flatMap(([kind, weight]) =>
      Array.from({ length: weight as number }, () => kind as OperationKind),
    );
    this.#keys = Array.from({ length: world.scenario.load.keys }, (_, i) => `${KEY_PREFIX}${i}`);
    const { members } = operator;
    this.#homes = Array.from(
      { length: world.scenario.load.clients },
      (_, client) => members[client % members.length] as Machine,
    );
    for (let client = 0; client < world.scenario.load.clients; client++) this.#think(client);
  }

  /** Sends one request, as a client of its own. */
  send(machine: Machine, kind: OperationKind, succeeded?: () => void): void {
    const client = FIRST_OCCASIONAL_CLIENT + this.#tracker.next;
    this.#invoke(this.#choose(client, machine, kind), (isOk) => isOk && succeeded?.());
  }

  /** Reads every key through every member, both linearizably and serializably. */
  readAll(): void {
    for (const machine of this.#operator.members) {
      for (const key of this.#keys) {
        for (const serializable of [false, true]) {
          const client = this.#world.scenario.load.clients + machine.number;
          this.#invoke(this.#get(client, machine, FINAL_PHASE, key, serializable), () => {});
        }
      }
    }
  }

  /** Schedules a client's next request. */
  #think(client: number): void {
    const world = this.#world;
    world.scheduler.after(this.#rng.exponential(world.scenario.load.thinkMs * 1000), () => {
      const next = (): void => this.#think(client);
      if (world.hasLoad) this.#invoke(this.#choose(client, this.#machineOf(client), this.#rng.pick(this.#kinds)), next);
      else next();
    });
  }

  /** The machine for a client's next request. A client keeps its member until that is removed. */
  #machineOf(client: number): Machine {
    const { members } = this.#operator;
    const home = this.#homes[client] as Machine;
    if (home.isRetired) this.#homes[client] = this.#rng.pick(members);
    return this.#homes[client] as Machine;
  }

  #choose(client: number, machine: Machine, kind: OperationKind): Invocation {
    const key = this.#rng.pick(this.#keys);
    const { floor } = this.#checker;
    const common = { client, machine, phase: PHASE };
    const value = `v${this.#tracker.next}`;
    switch (kind) {
      case "put": {
        const text = `${machine.name} put ${key} = ${value}`;
        return { ...common, op: { kind, key, value, floor, text }, request: { kind, key, value } };
      }
      case "delete": {
        const text = `${machine.name} delete ${key}`;
        return { ...common, op: { kind, key, floor, text }, request: { kind, key } };
      }
      case "linearizable":
      case "serializable":
        return this.#get(client, machine, PHASE, key, kind === "serializable");
      case "cas": {
        const modRevision = this.#seen.get(`${client} ${key}`) ?? 0;
        const text = `${machine.name} put ${key} = ${value} if its revision is ${modRevision}`;
        const op: KeyOperation = { kind, key, value, modRevision, floor, text };
        return { ...common, op, request: { kind: "put", key, value } };
      }
      case "multi": {
        const first = this.#rng.below(MULTI_KEYS.length);
        const keys = [MULTI_KEYS[first], MULTI_KEYS[(first + 1) % MULTI_KEYS.length]] as unknown as [string, string];
        const modRevision = this.#seen.get(`${client} ${keys[0]}`) ?? 0;
        const text = `${machine.name} put ${keys.join(" and ")} = ${value} if the first's revision is ${modRevision}`;
        return { ...common, op: { kind, keys, value, modRevision, floor, text }, request: null };
      }
    }
  }

  #get(client: number, machine: Machine, phase: string, key: string, serializable: boolean): Invocation {
    const text = `${machine.name} get ${key}${serializable ? " serializable" : ""}`;
    const op: KeyOperation = { kind: "get", key, serializable, floor: this.#checker.floor, text };
    return { client, machine, phase, op, request: { kind: "get", key, serializable } };
  }

  #invoke(invocation: Invocation, done: (isOk: boolean) => void): void {
    const { machine, op } = invocation;
    const padding = this.#rng.below(this.#world.scenario.load.valueMaxBytes);
    this.#tracker.issue<ClientResponse, Extract<OperationOutcome, { kind: "ok" }>>({
      machine,
      text: op.text,
      kind: op.kind !== "get" ? "write" : op.serializable ? "local" : "read",
      send: ({ kv }) => send(kv, op, padding),
      take: (result) => this.#checker.checkResult(op, result),
      describe: ({ response }) => describe(response),
      done: (outcome, id, startUs) => {
        this.#end(id, invocation, startUs, outcome);
        done(outcome.kind === "ok");
      },
    });
  }

  #end(
    id: number,
    { client, machine, phase, op, request }: Invocation,
    startUs: number,
    outcome: OperationOutcome,
  ): void {
    if (outcome.kind === "ok") this.#learn(client, op, outcome);
    if (request === null) return;
    const isCasRead = op.kind === "cas" && outcome.kind === "ok" && outcome.response.kind === "get";
    const startNs = startUs * 1000;
    this.operations.push({
      type: "operation",
      id,
      client,
      member: machine.name,
      phase,
      request: isCasRead ? { kind: "get", key: op.key, serializable: false } : request,
      intendedNs: startNs,
      startNs,
      endNs: this.#world.scheduler.nowNs,
      outcome,
    });
  }

  #learn(client: number, op: KeyOperation, { response }: Extract<OperationOutcome, { kind: "ok" }>): void {
    const key = op.kind === "multi" ? op.keys[0] : op.key;
    const isWritten = response.kind === "put";
    const seen = isWritten ? response.revision : response.kind === "get" ? (response.kv?.modRevision ?? 0) : 0;
    this.#seen.set(`${client} ${key}`, seen);
  }
}

function send(requests: ClientRequests, op: KeyOperation, padding: number): PendingResult<ClientResponse> {
  switch (op.kind) {
    case "get":
      return requests.range(RangeRequest.create({ key: bytesOf(op.key), serializable: op.serializable }));
    case "put":
      return requests.put(putOf(op.key, op.value, padding));
    case "delete":
      return requests.deleteRange(DeleteRangeRequest.create({ key: bytesOf(op.key) }));
    case "cas": {
      const { key, value, modRevision } = op;
      return requests.txn(
        TxnRequest.create({
          compare: [compareOf(key, modRevision)],
          success: [{ request: { kind: "requestPut", value: putOf(key, value, padding) } }],
          failure: [readOf(key)],
        }),
      );
    }
    case "multi": {
      const { keys, value, modRevision } = op;
      const reads = keys.map(readOf);
      const puts = keys.map(
        (key): RequestOp => ({ request: { kind: "requestPut", value: putOf(key, value, padding) } }),
      );
      return requests.txn(
        TxnRequest.create({ compare: [compareOf(keys[0], modRevision)], success: [...puts, ...reads], failure: reads }),
      );
    }
  }
}

/** Builds a put whose value is the unique `value` plus padding that only varies its size. */
function putOf(key: string, value: string, padding: number): PutRequest {
  return PutRequest.create({
    key: bytesOf(key),
    value: bytesOf(padding === 0 ? value : `${value} ${".".repeat(padding)}`),
  });
}

function readOf(key: string): RequestOp {
  return { request: { kind: "requestRange", value: RangeRequest.create({ key: bytesOf(key) }) } };
}

function compareOf(key: string, modRevision: number): Compare {
  return Compare.create({
    result: CompareResult.EQUAL,
    target: CompareTarget.MOD,
    key: bytesOf(key),
    targetUnion: { kind: "modRevision", value: modRevision },
  });
}

function describe(response: OperationResponse): string {
  if (response.kind === "put") return `written at ${response.revision}`;
  if (response.kind === "delete") return `deleted ${response.deleted} at ${response.revision}`;
  const { kv } = response;
  return `at ${response.revision}: ${kv === null ? "nothing" : `${headOf(kv.value)} of ${kv.modRevision}`}`;
}
