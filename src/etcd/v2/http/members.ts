/** `/v2/members` and `/v2/machines`: the same membership and the same rules as the v3 Cluster service. */
import { hex, type MemberId } from "../../../base/ids.ts";
import type { Http1Request, Http1Response } from "../../../grpc/http1.ts";
import type { MembershipBackend } from "../../api/cluster.ts";
import { textResponse } from "../../api/endpoint.ts";
import type { MembersView } from "../../cluster/members.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../../errors.ts";
import type { ClusterMember } from "../../model.ts";
import { mediaTypeOf } from "./form.ts";
import { jsonResponse, notAllowed } from "./responses.ts";

export interface MembersSource {
  readonly members: MembersView;
  /** The current leader, or 0 if unknown. */
  readonly leader: MemberId;
}

const NO_CONTENT: Http1Response = { status: 204, body: "" };
const BODY_MAX_BYTES = 64 * 1024;

export function listMachines({ members }: MembersSource): Http1Response {
  const urls = members.list().flatMap(({ clientUrls }) => clientUrls);
  return textResponse(200, urls.sort().join(", "));
}

/** Serves a GET from local state. `name` is the rest of the path. */
export function readMembers({ members, leader }: MembersSource, name: string): Http1Response {
  if (name === "") return jsonResponse(200, { members: members.list().map(memberJson) });
  if (name !== "leader") return failure(404, "Not found");
  const member = members.get(leader);
  return member === null ? failure(503, "During election") : jsonResponse(200, memberJson(member));
}

/** Serves a POST, PUT or DELETE. `name` is the rest of the path. */
export async function changeMembers(
  { members }: MembersSource,
  membership: MembershipBackend,
  request: Http1Request,
  name: string,
): Promise<Http1Response> {
  if (request.method === "POST") {
    const urls = peerUrlsOf(request);
    if ("status" in urls) return urls;
    const added = await membership.add(urls, false);
    return isEtcdError(added) ? refusal(added) : jsonResponse(201, memberJson(added.member));
  }
  if (name === "") return notAllowed(["GET", "POST"]);
  if (!/^0*[0-9a-f]{1,16}$/i.test(name)) return failure(404, `No such member: ${name}`);
  const id = BigInt(`0x${name}`) as MemberId;
  const urls = request.method === "PUT" ? peerUrlsOf(request) : null;
  if (urls !== null && "status" in urls) return urls;
  if (urls === null && members.removed.has(id)) return failure(410, `Member permanently removed: ${hex(id)}`);
  if (members.get(id) === null) return failure(404, `No such member: ${hex(id)}`);
  const changed = await (urls === null ? membership.remove(id) : membership.update(id, urls));
  return isEtcdError(changed) ? refusal(changed) : NO_CONTENT;
}

function peerUrlsOf(request: Http1Request): readonly string[] | Http1Response {
  const type = mediaTypeOf(request);
  if (type !== "application/json") return failure(415, `Bad Content-Type ${type}, accept application/json`);
  if (request.body.length > BODY_MAX_BYTES) return failure(413, `the body is larger than ${BODY_MAX_BYTES} bytes`);
  let body: unknown;
  try {
    body = JSON.parse(Buffer.from(request.body).toString());
  } catch {
    return failure(400, "the body is not JSON");
  }
  // Go matches field names without regard to case.
  const urls: unknown = Object.entries(body ?? {}).findLast(([name]) => name.toLowerCase() === "peerurls")?.[1];
  const isValid = Array.isArray(urls) && urls.every((url) => typeof url === "string");
  return isValid ? urls : failure(400, "peerURLs: required (a list of URLs)");
}

function refusal(error: EtcdError): Http1Response {
  if (error === ETCD_ERRORS.peerUrlExists) return failure(409, "membership: peerURL exists");
  if (error === ETCD_ERRORS.memberExists) return failure(409, "membership: ID exists");
  if (error === ETCD_ERRORS.memberNotFound) return failure(404, error.message);
  return failure(error === ETCD_ERRORS.invalidMemberUrls ? 400 : 500, error.message);
}

function failure(status: number, message: string): Http1Response {
  return jsonResponse(status, { message });
}

function memberJson({ id, name, peerUrls, clientUrls }: ClusterMember): object {
  return { id: hex(id), name, peerURLs: peerUrls, clientURLs: clientUrls };
}
