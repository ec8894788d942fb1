/** A fixture for testing the load loops on a manual clock. */
import { Prng } from "../../../src/base/prng.ts";
import type { GrpcConnection } from "../../../src/grpc/connection.ts";
import type { GrpcError } from "../../../src/grpc/status.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import { Calls } from "../../../src/harness/load/calls.ts";
import { Keys, keyPicker } from "../../../src/harness/load/keys.ts";
import { type KvResponse, KvWorkload } from "../../../src/harness/load/kv.ts";
import type { Link } from "../../../src/harness/load/link.ts";
import type { LoopOptions } from "../../../src/harness/load/loops.ts";
import { OperationSource } from "../../../src/harness/load/schedule.ts";
import { Values } from "../../../src/harness/load/values.ts";
import type { OperationRecord } from "../../../src/harness/model/history.ts";
import { PutResponse, ResponseHeader } from "../../../src/proto/gen/etcdserverpb.ts";
import { ManualClock } from "../../support/manual-clock.ts";

type Done = (error: GrpcError | null, answer: KvResponse | null) => void;

/** A load driver without sockets: it has one client, and the test plays the server. */
export class Bench {
  readonly clock: ManualClock = new ManualClock();
  readonly recorder: Recorder;
  readonly calls: Calls;
  readonly abort: AbortController = new AbortController();
  readonly canceled: number[] = [];
  /** The calls that await a response, oldest first. */
  readonly waiting: Done[] = [];
  /** If set, it handles each request of the fake store, instead of `waiting` collecting them. */
  serve: ((done: Done) => void) | null = null;
  connected = true;
  stoppedAtMs: number | null = null;
  readonly options: LoopOptions;
  readonly nowNs = (): number => Math.round(this.clock.monotonicMs() * 1e6);

  constructor(deadlineMs: number, keyCount = 10) {
    const keys = new Keys({ prefix: "k", count: keyCount });
    const names = {
      members: ["n1"],
      clients: [0],
      watchers: [],
      phases: ["p"],
      keyText: (key: number) => keys.text(key),
    };
    this.recorder = new Recorder(names);
    const connection = {
      unary: (_method: unknown, _request: unknown, _options: unknown, done: Done) => {
        const number = this.canceled.length + this.waiting.length;
        if (this.serve !== null) this.serve(done);
        else this.waiting.push(done);
        return { cancel: () => this.canceled.push(number) };
      },
    } as unknown as GrpcConnection;
    const bench = this;
    const link = {
      get connection() {
        return bench.connected ? connection : null;
      },
    } as Link;
    this.calls = new Calls({
      links: [link],
      members: ["n1"],
      account: this.recorder.account,
      workload: new KvWorkload(keys, new Values(16), this.recorder, { prng: new Prng(1) }),
      recorder: this.recorder,
      nowNs: this.nowNs,
      deadlineNs: deadlineMs * 1e6,
    });
    this.options = {
      calls: this.calls,
      clock: this.clock,
      nowNs: this.nowNs,
      phase: 0,
      signal: this.abort.signal,
      stopped: () => {
        this.stoppedAtMs = this.clock.monotonicMs();
      },
    };
  }

  source(): OperationSource {
    return new OperationSource({ put: 1 }, keyPicker(10, "uniform"), 9, new Prng(1));
  }

  answer(done: Done | undefined): void {
    done?.(null, PutResponse.create({ header: ResponseHeader.create({ revision: 2 }) }));
  }

  /** The recorded operations. Call it after all have finished. */
  operations(): OperationRecord[] {
    return [...this.recorder.records()].filter((record) => record.type === "operation");
  }
}
