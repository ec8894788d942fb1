/** The compare-and-swap on `compact_rev_key`, by which Kubernetes' API servers agree on who compacts. */
import { compare, op } from "../../../../client/txn.ts";
import { TxnRequest } from "../../../../proto/gen/etcdserverpb.ts";
import { KV } from "../../../../proto/gen/rpc.ts";
import type { Recorder } from "../../../history/recorder.ts";
import type { TxnCall } from "../../../model/calls.ts";
import { COMPACT_REV_KEY } from "../../../model/store-traits.ts";
import type { Connection } from "../../link.ts";
import { outcomeOf, reasonOf } from "../../outcomes.ts";

const encoder = new TextEncoder();

interface CompactKeyOptions {
  readonly member: string;
  readonly recorder: Recorder;
  readonly nowNs: () => number;
  readonly deadlineMs: number;
}

/** The result of one round: whether this API server won it, and the store's revision. */
export interface Claim {
  readonly won: boolean;
  readonly revision: number;
}

/** One API server's view of the key. */
export class CompactKey {
  readonly #options: CompactKeyOptions;
  #version = 0;

  constructor(options: CompactKeyOptions) {
    this.#options = options;
  }

  /**
   * Tries to store `target`, the revision to compact to. Resolves with null on an error. The
   * record has only the branch and the revision, because such stores leave the key's revisions out of the result.
   */
  claim(connection: Connection, target: number): Promise<Claim | null> {
    const { member, recorder, nowNs, deadlineMs } = this.#options;
    const client = recorder.firstClientOf(member);
    const startNs = nowNs();
    const record = recorder.reserve(startNs);
    const [key, value, version] = [encoder.encode(COMPACT_REV_KEY), String(target), this.#version];
    const message = TxnRequest.create({
      compare: [compare(key, { version })],
      success: [op.put({ key, value: encoder.encode(value) })],
      failure: [op.range({ key })],
    });
    const request: TxnCall = {
      kind: "txn",
      compare: [{ key: COMPACT_REV_KEY, target: "version", result: "=", operand: version }],
      success: [{ kind: "put", key: COMPACT_REV_KEY, value }],
      failure: [],
    };
    return new Promise((resolve) => {
      connection.unary(KV.Txn, message, { timeoutMs: deadlineMs }, (error, response) => {
        const call = { type: "call", client, member, request, startNs, endNs: nowNs() } as const;
        if (error !== null || response?.header == null) {
          const reason = error === null ? "response without a header" : reasonOf(error);
          record({ ...call, outcome: { kind: error === null ? "unknown" : outcomeOf(error), reason } });
          return resolve(null);
        }
        const { succeeded, header } = response;
        const read = response.responses[0]?.response;
        if (succeeded) this.#version = version + 1;
        else if (read?.kind === "responseRange") this.#version = read.value.kvs[0]?.version ?? 0;
        const responses = succeeded ? [{ kind: "put" } as const] : [];
        const result = { kind: "txn", revision: header.revision, succeeded, responses } as const;
        record({ ...call, outcome: { kind: "ok", response: result } });
        resolve({ won: succeeded, revision: header.revision });
      });
    });
  }
}
