/** Repeats a read that failed during the load, since a store may serve small reads and fail long lists. */
import type { RangeRequest, RequestOp } from "../../../proto/gen/etcdserverpb.ts";
import type { FailedRead } from "../account/failed-reads.ts";
import { isRejection } from "../account/shapes.ts";
import { type ProbeAttempt, type ProbeError, withShape } from "./attempt.ts";

type Read = FailedRead["request"];

/** Rejects with `ProbeError`. */
export async function repeatRead(attempt: ProbeAttempt, read: FailedRead): Promise<void> {
  const { method, request, shape, mayBeRejected } = read;
  try {
    const offered = attempt.offer(method, request);
    const isServed = await (shape === undefined ? offered : withShape(shape, offered));
    // The read's revision may have been compacted since, and that error shows nothing about reading its keys.
    if (!isServed) await attempt.offer(method, atRevision(request, await attempt.revision()));
  } catch (error) {
    const { status = null } = error as Partial<ProbeError>;
    if (!mayBeRejected || status === null || !isRejection(status)) throw error;
  }
}

/** The first key of a read, for messages. A list's next page begins at a key that ends in a zero byte. */
export function firstKeyOf(read: Read): string {
  if ("key" in read) return new TextDecoder().decode(read.key).replaceAll(/\p{Cc}/gu, "");
  const first = (read.success[0] ?? read.failure[0])?.request;
  return first?.kind === "requestRange" ? firstKeyOf(first.value) : "";
}

/** Moves each range of `read` that names a revision to this one. */
function atRevision(read: Read, revision: number): Read {
  const moved = (range: RangeRequest): RangeRequest => (range.revision > 0 ? { ...range, revision } : range);
  const movedOp = ({ request }: RequestOp): RequestOp => ({
    request: request?.kind === "requestRange" ? { ...request, value: moved(request.value) } : request,
  });
  if ("key" in read) return moved(read);
  return { ...read, success: read.success.map(movedOp), failure: read.failure.map(movedOp) };
}
