/** The search decides histories of one key that is mostly written, rarely read, and often changed by late writes. */

import { equal } from "node:assert/strict";
import { Prng } from "../../../src/base/prng.ts";
import type { ObservedKeyValue } from "../../../src/harness/model/history.ts";
import { slowTest } from "../../support/effort.ts";
import { HistoryBuilder } from "./builder.ts";
import { checkOne } from "./check-one.ts";

/** Of a correct store. A third of the writes time out, and most of those take effect up to two seconds later. */
function hotKey(prng: Prng): HistoryBuilder {
  const requests = Array.from({ length: 5000 }, (_, startMs) => {
    const kind = prng.below(20) === 0 ? "get" : prng.below(9) === 0 ? "delete" : "put";
    const isLost = kind !== "get" && prng.below(3) === 0;
    return { kind, startMs, isLost, atMs: startMs + prng.float() * (isLost ? 2000 : 10) };
  });
  const history = new HistoryBuilder();
  let [revision, kv] = [1, null as ObservedKeyValue | null];
  for (const { kind, startMs, isLost, atMs } of requests.sort((a, b) => a.atMs - b.atMs)) {
    const [where, value, before] = [{ at: [startMs, startMs + 10] as const }, `${startMs}`, kv];
    const applies = kind !== "get" && (!isLost || atMs - startMs < 1800);
    if (applies && (kind === "put" || before !== null)) {
      const [createRevision, version] = [before?.createRevision ?? revision + 1, (before?.version ?? 0) + 1];
      revision++;
      kv = kind === "put" ? { value, createRevision, modRevision: revision, version } : null;
    }
    if (kind === "get") history.get("k", kv, revision, where);
    else if (kind === "put" && isLost && prng.below(3) === 0)
      history.swap("k", value, applies ? (before?.modRevision ?? 0) : 1, "unknown", where);
    else if (kind === "put") history.put("k", value, isLost ? "unknown" : revision, where);
    else history.delete("k", before === null ? 0 : 1, isLost ? "unknown" : revision, where);
  }
  return history;
}

slowTest("correct histories of a hot key are decided", () => {
  for (const seed of [1, 2, 3]) {
    const { verdict, summary } = checkOne("linearizable", { operations: hotKey(new Prng(seed)).operations });
    equal(verdict, "valid", `seed ${seed}: ${summary}`);
  }
});
