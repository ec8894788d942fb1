/** Clients that send what a story says, and tell the model what became of it. */

import type { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import { lacksSpace, outcomeOf } from "../../../src/harness/load/outcomes.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  type RequestOp,
  type ResponseHeader,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { bytesOf, Loss, type Model, textOf } from "./model.ts";
import type { Deletion, Grant, Operation, Put, Renewal, Request, Revocation, Write } from "./steps.ts";

export type Outcome = "acknowledged" | "refused" | "no space" | "unknown";

/** At work together. */
const CLIENTS = 6;
const NO_LEASE = "requested lease not found";
const NO_SPACE = "database space exceeded";
/** Those that a request which is in order may meet. */
const REFUSALS = [NO_LEASE, NO_SPACE, "no leader", "too many requests"];

export class Clients {
  readonly outcomes: Record<Outcome, number> = { acknowledged: 0, refused: 0, "no space": 0, unknown: 0 };
  readonly #client: EtcdClient;
  readonly #model: Model;

  constructor(client: EtcdClient, model: Model) {
    this.#client = client;
    this.#model = model;
  }

  async sendAll(requests: readonly Request[]): Promise<void> {
    const left = [...requests];
    const one = async (): Promise<void> => {
      for (let request = left.shift(); request !== undefined; request = left.shift()) await this.send(request);
    };
    await Promise.all(Array.from({ length: CLIENTS }, one));
  }

  async send(request: Request): Promise<Outcome> {
    const outcome = await this.#send(request);
    this.outcomes[outcome]++;
    return outcome;
  }

  async #send(request: Request): Promise<Outcome> {
    const atMs = nodeClock.monotonicMs();
    this.#model.asked(request);
    try {
      if (request.kind === "write" || request.kind === "revoke") {
        const { header } = await this.#change(request);
        this.#model.acknowledged(request, header?.revision ?? 0);
      } else {
        const { ttl } = await this.#prolong(request);
        if (ttl > 0) this.#model.promised(request.lease, atMs + ttl * 1000);
        else this.#model.refused(request, "no lease", nodeClock.monotonicMs());
      }
      return "acknowledged";
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      // Go etcd carries out the writes that fill its store, and refuses them; etcd-ts does not.
      if (outcomeOf(error) === "unknown" && !lacksSpace(error)) return "unknown";
      if (error.reached && !REFUSALS.some((text) => error.message.includes(text)))
        throw new Loss(`${textOf(request)} was refused: ${error.message}`);
      const because = error.message.includes(NO_LEASE) ? "no lease" : "another reason";
      this.#model.refused(request, because, nodeClock.monotonicMs());
      return error.message.includes(NO_SPACE) ? "no space" : "refused";
    }
  }

  #prolong(request: Grant | Renewal): Promise<{ readonly ttl: number }> {
    const { lease } = this.#client;
    const id = BigInt(request.lease);
    return request.kind === "renew" ? lease.keepAliveOnce(id) : lease.grant({ id, ttl: request.ttlSeconds });
  }

  #change(request: Write | Revocation): Promise<{ readonly header: ResponseHeader | null }> {
    const { kv, lease } = this.#client;
    if (request.kind === "revoke") return lease.revoke(BigInt(request.lease));
    const { when, operations, otherwise } = request;
    const [only] = operations;
    if (when === null && operations.length === 1 && only !== undefined)
      return only.kind === "put" ? kv.put(putOf(only)) : kv.deleteRange(deletionOf(only));
    const compare = when === null ? [] : [comparisonOf(when)];
    return kv.txn({ compare, success: operations.map(requestOf), failure: otherwise.map(requestOf) });
  }
}

function putOf({ key, value, lease }: Put): PutRequest {
  return PutRequest.create({ key: Buffer.from(key), value: bytesOf(value), lease: BigInt(lease) });
}

function deletionOf({ key, end }: Deletion): DeleteRangeRequest {
  return DeleteRangeRequest.create({ key: Buffer.from(key), rangeEnd: Buffer.from(end) });
}

function requestOf(operation: Operation): RequestOp {
  if (operation.kind === "put") return { request: { kind: "requestPut", value: putOf(operation) } };
  return { request: { kind: "requestDeleteRange", value: deletionOf(operation) } };
}

/** A key that is not there has version 0. */
function comparisonOf({ key, isThere }: NonNullable<Write["when"]>): Compare {
  const result = isThere ? CompareResult.GREATER : CompareResult.EQUAL;
  const targetUnion = { kind: "version", value: 0 } as const;
  return Compare.create({ key: Buffer.from(key), result, target: CompareTarget.VERSION, targetUnion });
}
