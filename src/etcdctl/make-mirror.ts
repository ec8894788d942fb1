/** The `make-mirror` command: copies a prefix to another cluster, and then follows its changes. */
import { Command } from "commander";
import { bytesAfter } from "../base/bytes.ts";
import type { Prng } from "../base/prng.ts";
import type { EtcdClient } from "../client/client.ts";
import { WatchError } from "../client/errors.ts";
import { op } from "../client/txn.ts";
import type { Timer } from "../env/clock.ts";
import { GrpcError } from "../grpc/status.ts";
import { WatchCreateRequest } from "../proto/gen/etcdserverpb.ts";
import { type Event, EventType } from "../proto/gen/mvccpb.ts";
import type { Access, Context } from "./context.ts";
import { badArguments, CommandError, ExitCode, errorText } from "./errors.ts";
import { keyRange } from "./get.ts";
import { credentials } from "./login.ts";
import { pacedWatch } from "./paced-watch.ts";
import { isSameCluster } from "./same-cluster.ts";
import { bytesOf, parseCount } from "./text.ts";
import { DEFAULT_TLS, tlsFlags } from "./tls.ts";

interface MirrorOptions {
  readonly prefix: string;
  readonly destPrefix: string;
  readonly noDestPrefix: boolean;
  readonly rev: string;
  readonly maxTxnOps: string;
  readonly destCacert: string;
  readonly destCert: string;
  readonly destKey: string;
  readonly destInsecureTransport: boolean;
  readonly destUser: string;
  readonly destPassword: string;
}

/** Keys per read of the initial copy. With etcd's default request limit, a page holds at most 150 MiB. */
const PAGE_KEYS = 100;
const REPORT_INTERVAL_MS = 30_000;

export function makeMirrorCommand(): Command {
  return new Command("make-mirror")
    .description("Makes a mirror at the destination etcd cluster")
    .argument("[destination]")
    .option("--prefix <prefix>", "Key-value prefix to mirror", "")
    .option("--dest-prefix <prefix>", "Replaces --prefix in the destination's keys", "")
    .option("--no-dest-prefix", "Removes --prefix from the destination's keys")
    .option("--rev <revision>", "Skips the initial copy, and mirrors the changes from this revision on", "0")
    .option("--max-txn-ops <count>", "Maximum number of operations in a transaction at the destination", "128")
    .option("--dest-cacert <file>", "Like --cacert, for the destination", "")
    .option("--dest-cert <file>", "Like --cert, for the destination", "")
    .option("--dest-key <file>", "Like --key, for the destination", "")
    .option("--dest-insecure-transport", "Like --insecure-transport, for the destination", true)
    .option("--dest-user <name[:password]>", "Like --user, for the destination", "")
    .option("--dest-password <password>", "Like --password, for the destination", "");
}

/** Runs until it is interrupted or a request fails, and prints the number of mirrored changes every 30 s. */
export async function makeMirror(context: Context, args: readonly string[], options: MirrorOptions): Promise<void> {
  const [endpoint] = args;
  if (endpoint === undefined || args.length > 1) throw badArguments("make-mirror takes one destination argument");
  const { prefix, noDestPrefix } = options;
  if (noDestPrefix && options.destPrefix !== "")
    throw badArguments("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");
  const destPrefix = noDestPrefix ? "" : options.destPrefix || prefix;
  const revision = parseCount(options.rev, "rev");
  const maxTxnOps = parseCount(options.maxTxnOps, "max-txn-ops");
  if (maxTxnOps === 0) throw badArguments('invalid argument "0" for "--max-txn-ops" flag: must be greater than 0');
  const destination = context.client([endpoint], await destinationAccess(context, options));
  const mirror = new Mirror(context.lastingClient(), destination, { prefix, destPrefix, maxTxnOps });
  const { world } = context;
  const report = (): Timer =>
    world.clock.after(REPORT_INTERVAL_MS, () => {
      context.line(String(mirror.changes));
      timer = report();
    });
  let timer = report();
  void world.whenInterrupted().then(() => mirror.stop());
  try {
    await mirror.run(revision, world.prng);
  } catch (error) {
    if (!(error instanceof GrpcError || error instanceof WatchError)) throw error;
    const isHistoryGone = error instanceof WatchError && (error.compactRevision !== 0 || error.restored);
    if (!isHistoryGone) world.error(mirror.position());
    throw new CommandError(ExitCode.ERROR, errorText(error));
  } finally {
    timer.cancel();
  }
  world.error(mirror.position());
  if (mirror.nextRevision === null) throw new CommandError(ExitCode.INTERRUPTED, "interrupted");
}

/** The destination never gets the source's certificate or credentials. */
async function destinationAccess({ world }: Context, options: MirrorOptions): Promise<Access> {
  const { destCacert: cacert, destCert: cert, destKey: key } = options;
  const tls = tlsFlags({ ...DEFAULT_TLS, cacert, cert, key }, options.destInsecureTransport);
  return { tls, user: await credentials(options.destUser, options.destPassword, "Destination Password: ", world) };
}

interface Mapping {
  readonly prefix: string;
  readonly destPrefix: string;
  readonly maxTxnOps: number;
}

/**
 * Writes to the destination one request at a time. A write that fails is not repeated: one that has timed out may still
 * be applied later, and would then undo the writes after it.
 */
class Mirror {
  /** The number of keys copied and events applied. */
  changes = 0;
  /** The first source revision that is not completely mirrored; null during the initial copy. */
  nextRevision: number | null = null;
  readonly #source: EtcdClient;
  readonly #destination: EtcdClient;
  readonly #range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  readonly #prefixLength: number;
  readonly #destPrefix: Uint8Array;
  readonly #maxTxnOps: number;
  /** Whether the destination's keys are among those that are mirrored, if both are in one cluster. */
  readonly #writesIntoRange: boolean;
  #isStopped = false;

  constructor(source: EtcdClient, destination: EtcdClient, { prefix, destPrefix, maxTxnOps }: Mapping) {
    this.#source = source;
    this.#destination = destination;
    this.#range = keyRange("make-mirror", [prefix], { prefix: true, fromKey: false });
    this.#prefixLength = bytesOf(prefix).length;
    this.#destPrefix = bytesOf(destPrefix);
    this.#maxTxnOps = maxTxnOps;
    this.#writesIntoRange = destPrefix.startsWith(prefix);
  }

  /** Mirrors the changes from `revision` on; from 0 or 1, it first copies the current keys. Resolves after `stop`. */
  async run(revision: number, prng: Prng): Promise<void> {
    if (revision > 1) this.nextRevision = revision;
    if (this.#writesIntoRange && (await isSameCluster(this.#source, this.#destination, this.#range.key, prng)))
      throw badArguments("the destination is the source, and the mirror would copy its own writes without end");
    if (this.nextRevision === null) await this.#copy();
    if (this.nextRevision === null || this.#isStopped) return;
    const request = WatchCreateRequest.create({ ...this.#range, startRevision: this.nextRevision });
    // `--rev` may lie in the future, but the source has had the revision of the initial copy.
    const seenRevision = revision > 1 ? 0 : this.nextRevision - 1;
    for await (const { events } of pacedWatch(this.#source.watch, request, seenRevision)) {
      for (const [modRevision, changes] of byRevision(events)) {
        if (this.#isStopped) return;
        await this.#apply(changes);
        this.nextRevision = modRevision + 1;
      }
      if (this.#isStopped) return;
    }
  }

  /** Ends `run` after the revision that it is applying. */
  stop(): void {
    this.#isStopped = true;
    this.#source.watch.close();
  }

  position(): string {
    if (this.nextRevision === null) return `the initial copy is incomplete (${this.changes} keys were copied)`;
    return `mirrored up to revision ${this.nextRevision - 1}; continue with --rev=${this.nextRevision}`;
  }

  /** Copies the keys as of one revision, the one at which the first page is read. */
  async #copy(): Promise<void> {
    let { key } = this.#range;
    for (let revision = 0; ;) {
      const { header, kvs, more } = await this.#source.kv.range({ ...this.#range, key, revision, limit: PAGE_KEYS });
      revision ||= header?.revision ?? 0;
      for (const kv of kvs) {
        if (this.#isStopped) return;
        await this.#destination.kv.put({ key: this.#mapped(kv.key), value: kv.value });
        this.changes++;
        key = bytesAfter(kv.key);
      }
      if (more) continue;
      this.nextRevision = revision + 1;
      return;
    }
  }

  /** Applies the events of one revision: atomically, unless there are more than `maxTxnOps`. */
  async #apply(events: readonly Event[]): Promise<void> {
    const operations = events.flatMap(({ type, kv }) => {
      if (kv === null) return [];
      const key = this.#mapped(kv.key);
      return [type === EventType.PUT ? op.put({ key, value: kv.value }) : op.deleteRange({ key })];
    });
    for (let start = 0; start < operations.length; start += this.#maxTxnOps) {
      const success = operations.slice(start, start + this.#maxTxnOps);
      await this.#destination.kv.txn({ success });
      this.changes += success.length;
    }
  }

  #mapped(key: Uint8Array): Uint8Array {
    return Buffer.concat([this.#destPrefix, key.subarray(this.#prefixLength)]);
  }
}

function byRevision(events: readonly Event[]): Map<number, Event[]> {
  return Map.groupBy(events, ({ kv }) => kv?.modRevision ?? 0);
}
