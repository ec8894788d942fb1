/** The small requests that run beside a job, and show how long the job makes other clients wait. */
import { sum } from "../../../base/sum.ts";
import { GrpcError } from "../../../grpc/status.ts";
import { KV, Lease, Watch } from "../../../proto/gen/rpc.ts";
import { classifyError } from "../../model/etcd-errors.ts";
import { allEnded } from "../../run/launch/with-cluster.ts";
import { type Connection, StreamSilence } from "./connection.ts";
import { durationNs, meanLatencyNsBeside } from "./open-loop.ts";
import type { Values } from "./readings.ts";
import {
  check,
  createWatches,
  grantLease,
  keyAt,
  nextOfWatch,
  prefixRange,
  revisionOf,
  TTL_SECONDS,
  type WatchStream,
} from "./requests.ts";
import { type FilledStore, SMALL_VALUE } from "./store.ts";

/** The rate of each kind of request. It leaves most of two slow cores to the job. */
const PER_SECOND = 50;

/**
 * Runs `job` beside gets and puts, and beside keepalives and a watch of the puts if both builds offer them. Resolves
 * with the job's duration and their mean latencies. The owner of `connection` must close it, which ends the watch.
 */
export async function runBesideSmallRequests(
  job: () => Promise<unknown>,
  store: FilledStore,
  connection: Connection,
  putsPerSecond: number = PER_SECOND,
): Promise<Values> {
  const prefix = store.scratch();
  const get = async (index: number): Promise<void> => {
    const { kvs } = await connection.call(KV.Range, { key: store.key(index) });
    check("the number of keys", kvs.length, 1);
  };
  // The first request also opens the connection.
  await get(0);
  // The lease has no keys, because some builds check every key of a lease in each keepalive.
  const lease = store.sendsKeepalives ? await grantLease(connection) : null;
  const events = store.offers(["watch.prefix"]) ? await EventLatencies.open(connection, prefix) : null;
  const put = async (index: number): Promise<number> => {
    events?.expectOne();
    return revisionOf(await connection.call(KV.Put, { key: keyAt(prefix, index), value: SMALL_VALUE }));
  };
  const running = durationNs(job);
  const [duration, ofPuts, ofGets, ofKeepalives] = await allEnded([
    running,
    meanLatencyNsBeside(running, putsPerSecond, put),
    meanLatencyNsBeside(running, PER_SECOND, get),
    ...(lease === null ? [] : [meanLatencyNsBeside(running, PER_SECOND, () => keepAlive(connection, lease))]),
  ]);
  const ofEvents = await events?.meanNs();
  if (lease !== null) await connection.call(Lease.LeaseRevoke, { id: lease });
  return {
    duration,
    "put-latency": ofPuts,
    "get-latency": ofGets,
    "keepalive-latency": ofKeepalives,
    "watch-latency": ofEvents,
  };
}

/**
 * One keepalive on a stream of its own. Go etcd gives up a keepalive that has waited a second for the member to apply
 * earlier writes. A real client then sends it again, so that time belongs to the latency.
 */
export async function keepAlive(connection: Connection, id: bigint): Promise<void> {
  const untilMs = performance.now() + connection.deadlineMs;
  for (;;) {
    const stream = connection.stream(Lease.LeaseKeepAlive);
    try {
      stream.send({ id });
      return check("TTL", (await stream.next()).ttl, TTL_SECONDS);
    } catch (error) {
      const isOfStore = error instanceof GrpcError && !(error instanceof StreamSilence);
      if (!isOfStore || classifyError(error.message) !== "timeout" || performance.now() > untilMs) throw error;
    } finally {
      stream.cancel();
    }
  }
}

/**
 * The times from puts to their watch events. The nth put is matched with the nth event, even if the store has applied
 * the puts in another order, because that does not change the mean.
 */
export class EventLatencies {
  readonly #stream: WatchStream;
  readonly #latenciesNs: Promise<number>[] = [];
  /** The events that have arrived, and that no put has been matched with yet. */
  #unmatched = 0;

  constructor(stream: WatchStream) {
    this.#stream = stream;
  }

  static async open(connection: Connection, prefix: string): Promise<EventLatencies> {
    const stream = connection.stream(Watch.Watch);
    await createWatches(stream, [prefixRange(prefix)]);
    return new EventLatencies(stream);
  }

  /** Call it when a put is sent. */
  expectOne(): void {
    const previous = this.#latenciesNs.at(-1);
    const latencyNs = durationNs(async () => {
      await previous;
      while (this.#unmatched === 0) this.#unmatched = (await nextOfWatch(this.#stream)).events.length;
      this.#unmatched--;
    });
    // `meanNs` reports a failure.
    latencyNs.catch(() => undefined);
    this.#latenciesNs.push(latencyNs);
  }

  /** Waits for the events of all puts. */
  async meanNs(): Promise<number> {
    const latenciesNs = await allEnded(this.#latenciesNs);
    check("the number of events without a put", this.#unmatched, 0);
    return sum(latenciesNs) / latenciesNs.length;
  }
}
