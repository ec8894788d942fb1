/** Sends and records one compaction. */
import { CompactionRequest } from "../../proto/gen/etcdserverpb.ts";
import { KV } from "../../proto/gen/rpc.ts";
import type { Recorder } from "../history/recorder.ts";
import type { Connection } from "./link.ts";
import { outcomeOf, reasonOf } from "./outcomes.ts";

interface CompactOptions {
  readonly recorder: Recorder;
  readonly nowNs: () => number;
  readonly deadlineMs: number;
}

/** Resolves with whether `member` acknowledged the compaction. */
export function compact(
  connection: Connection,
  member: string,
  revision: number,
  { recorder, nowNs, deadlineMs }: CompactOptions,
): Promise<boolean> {
  const startNs = nowNs();
  const record = recorder.reserve(startNs);
  return new Promise((resolve) => {
    connection.unary(KV.Compact, CompactionRequest.create({ revision }), { timeoutMs: deadlineMs }, (error) => {
      const outcome = error === null ? ({ kind: "ok" } as const) : { kind: outcomeOf(error), reason: reasonOf(error) };
      record({ type: "compaction", member, revision, startNs, endNs: nowNs(), outcome });
      resolve(error === null);
    });
  });
}
