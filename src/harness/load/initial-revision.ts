/** The first request of a run, which finds the revision at which its history begins. */
import type { Clock } from "../../env/clock.ts";
import { RangeRequest, type RangeResponse } from "../../proto/gen/etcdserverpb.ts";
import { KV } from "../../proto/gen/rpc.ts";
import type { Keys } from "./keys.ts";
import { LoadError } from "./kind.ts";
import type { Link } from "./link.ts";
import { reasonOf } from "./outcomes.ts";

const RETRY_MS = 10;

/**
 * Reads the store's revision. Retries while time is left, since a cluster that has just started may fail. Rejects with
 * `LoadError` after that, or if the run's key prefix is not empty.
 */
export async function readInitialRevision(
  link: Link,
  keys: Keys,
  leftMs: () => number,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<number> {
  const request = RangeRequest.create({
    key: keys.prefixBytes,
    rangeEnd: keys.rangeEnd(),
    countOnly: true,
  });
  let reason = "no response";
  while (leftMs() > 0 && !signal.aborted) {
    const range = await new Promise<RangeResponse | null>((resolve) => {
      const { connection } = link;
      if (connection === null) return resolve(null);
      connection.unary(KV.Range, request, { timeoutMs: leftMs() }, (error, response) => {
        if (error !== null) reason = reasonOf(error);
        resolve(response);
      });
    });
    if (range?.header != null) {
      if (range.count > 0)
        throw new LoadError(`${range.count} keys already exist under the run's key prefix, which must be empty`);
      return range.header.revision;
    }
    await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
  }
  throw new LoadError(`cannot read the store's revision: ${reason}`);
}
