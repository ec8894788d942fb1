/** Members that read something else than they were asked for. */
import type { ClientRequests } from "../etcd/service/mutation-hooks.ts";

type Range = ClientRequests["range"];

/** Other readers of the key are given the same answer so many times. */
const REUSES = 20;
const KEYS_MAX = 1000;

/** Serializable reads are answered with what others were told before, however long ago. */
export function fromCache(range: Range): Range {
  const answers = new Map<string, { readonly answer: ReturnType<Range>; left: number }>();
  return (request) => {
    if (!request.serializable || request.rangeEnd.length > 0 || request.revision !== 0) return range(request);
    const name = request.key.join();
    const known = answers.get(name);
    if (known !== undefined && known.left-- > 0) return known.answer;
    const answer = range(request);
    if (answers.size >= KEYS_MAX) answers.clear();
    answers.set(name, { answer, left: REUSES });
    return answer;
  };
}
