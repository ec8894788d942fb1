/** etcd-ts with a bug in its serializable lists. The first argument names the bug, and the others are its flags. */
import { withMethods } from "../../../src/base/with-methods.ts";
import { serve } from "../../../src/etcd/server/process.ts";
import type { ClientRequests } from "../../../src/etcd/service/mutation-hooks.ts";
import { GrpcError } from "../../../src/grpc/status.ts";

/** Number of times that a cached response is reused. */
const REUSES = 10;

const BUGS = {
  /** Serves a list as it was earlier: true to its revision, but older than what the client has seen since. */
  cached(range: ClientRequests["range"]): ClientRequests["range"] {
    const cache = new Map<string, { readonly response: ReturnType<typeof range>; left: number }>();
    return (request, ...rest) => {
      const name = `${request.key} ${request.rangeEnd}`;
      const known = cache.get(name);
      if (known !== undefined && known.left-- > 0) return known.response;
      const response = range(request, ...rest);
      cache.set(name, { response, left: REUSES });
      return response;
    };
  },
  /** Changes the version of the middle key. In a list without writes, the history's sample is the first key. */
  "wrong-version"(range: ClientRequests["range"]): ClientRequests["range"] {
    return async (request, ...rest) => {
      // With a filter, which every key passes, the server decodes the keys.
      const response = await range({ ...request, minModRevision: 1 }, ...rest);
      if (response instanceof GrpcError) return response;
      const middle = response.kvs[response.kvs.length >> 1];
      return { ...response, kvs: response.kvs.map((kv) => (kv === middle ? { ...kv, version: kv.version + 1 } : kv)) };
    };
  },
};

export type ListBug = keyof typeof BUGS;

const [bug, ...flags] = process.argv.slice(2);
serve(flags, process.env, {
  requests(requests) {
    const range = requests.range.bind(requests);
    const broken = BUGS[bug as ListBug](range);
    return withMethods(requests, {
      range: (request, ...rest) =>
        (request.serializable && request.rangeEnd.length > 0 && request.revision === 0 ? broken : range)(
          request,
          ...rest,
        ),
    });
  },
});
