/** Routes the paths under `/v2/`. Every endpoint is refused while v3 authentication is enabled. */
import { hex } from "../../../base/ids.ts";
import type { Http1Handler, Http1Request, Http1Response } from "../../../grpc/http1.ts";
import type { MembershipBackend } from "../../api/cluster.ts";
import { textResponse } from "../../api/endpoint.ts";
import { KNOBS, type Knobs } from "../../knobs.ts";
import { isV2Error } from "../model.ts";
import { decodePath } from "./form.ts";
import { KeysEndpoint } from "./keys.ts";
import { changeMembers, listMachines, type MembersSource, readMembers } from "./members.ts";
import { errorResponse, notAllowed, withHeaders } from "./responses.ts";
import { type StatsOptions, statsEndpoints } from "./stats.ts";

export interface V2ApiOptions extends StatsOptions {
  readonly knobs?: Knobs;
  readonly member: StatsOptions["member"] & MembersSource;
  readonly membership: MembershipBackend;
}

type Respond = () => Http1Response | Promise<Http1Response>;

/** Serves the v2 API, and passes all other paths to `fallback`. */
export function withV2(options: V2ApiOptions, fallback: Http1Handler): Http1Handler {
  const { service, member, membership, clock } = options;
  const keys = new KeysEndpoint(service, member, clock, options.knobs ?? KNOBS);
  const stats = statsEndpoints(options);
  const clusterId = { "x-etcd-cluster-id": hex(member.status.identity.cluster) };
  const guarded = async (quorum: boolean, respond: Respond): Promise<Http1Response> => {
    const permit = await service.guarded(quorum, () => ({}));
    return isV2Error(permit) ? errorResponse(permit) : respond();
  };
  const routeOf = (request: Http1Request, path: string): readonly [methods: readonly string[], Respond] | null => {
    const [, collection, rest = ""] = /^\/v2\/(keys|members)(\/.*)?$/s.exec(path) ?? [];
    if (collection === "keys")
      return [["HEAD", "GET", "PUT", "POST", "DELETE"], () => keys.serve(request, rest.replace(/\/$/, ""))];
    if (collection === "members") {
      const read = () => guarded(false, () => readMembers(member, rest.slice(1)));
      // A lagging member must not accept a change before it has learned that authentication is enabled.
      const change = () => guarded(true, () => changeMembers(member, membership, request, rest.slice(1)));
      return [["GET", "POST", "DELETE", "PUT"], request.method === "GET" ? read : change];
    }
    if (path === "/v2/machines") return [["GET", "HEAD"], () => guarded(false, () => listMachines(member))];
    const endpoint = stats.get(path);
    return endpoint === undefined ? null : [["GET"], () => guarded(false, endpoint)];
  };
  return (request) => {
    if (!request.path.startsWith("/v2/")) return fallback(request);
    const path = decodePath(request.path);
    if (path === null) return textResponse(400, "malformed escape in the path\n");
    const clean = cleanPath(path);
    if (clean !== path) return redirect(clean, request.rawQuery);
    const [methods, respond] = routeOf(request, path) ?? [];
    if (methods === undefined || respond === undefined) return fallback(request);
    if (!methods.includes(request.method)) return notAllowed(methods);
    return Promise.resolve(respond()).then((response) => withHeaders(response, clusterId));
  };
}

/** Resolves empty names, "." and "..". A trailing slash is kept. */
function cleanPath(path: string): string {
  const names: string[] = [];
  for (const name of path.split("/")) {
    if (name === "..") names.pop();
    else if (name !== "" && name !== ".") names.push(name);
  }
  return `/${names.join("/")}${path.endsWith("/") && names.length > 0 ? "/" : ""}`;
}

function redirect(path: string, query: string): Http1Response {
  const escapeByte = (byte: string): string => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`;
  const location = path.replace(/[^\w$&+,./:;=@~-]/g, escapeByte) + (query === "" ? "" : `?${query}`);
  return withHeaders(textResponse(301, "Moved Permanently\n"), { location });
}
