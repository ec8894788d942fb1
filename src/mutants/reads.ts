/** Mutations of serializable reads. */
import type { ClientRequests } from "../etcd/service/mutation-hooks.ts";

type Range = ClientRequests["range"];

/** Number of times that a cached response is reused. */
const REUSES = 20;
const KEYS_MAX = 1000;

/** Serves serializable single-key reads from a cache of earlier responses, however old they are. */
export function fromCache(range: Range): Range {
  const cache = new Map<string, { readonly response: ReturnType<Range>; left: number }>();
  return (request, ...rest) => {
    if (!request.serializable || request.rangeEnd.length > 0 || request.revision !== 0) return range(request, ...rest);
    const name = request.key.join();
    const known = cache.get(name);
    if (known !== undefined && known.left-- > 0) return known.response;
    const response = range(request, ...rest);
    if (cache.size >= KEYS_MAX) cache.clear();
    cache.set(name, { response, left: REUSES });
    return response;
  };
}

/** Takes every revision that a serializable read names for a future one, like a member that lags without limit. */
export function withoutLocalHistory(range: Range): Range {
  return (request, ...rest) =>
    range(
      request.serializable && request.revision > 0 ? { ...request, revision: Number.MAX_SAFE_INTEGER } : request,
      ...rest,
    );
}
