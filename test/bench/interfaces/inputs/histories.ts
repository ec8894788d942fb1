/** Draws the history of a correct store, and writes it in each format that `check` reads. */
import { appendFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import type { RunRecords } from "../../../../src/harness/history/run-history.ts";
import type { OperationRecord } from "../../../../src/harness/model/history.ts";
import { writeHistory } from "../../../harness/history/write-history.ts";
import { type Shape, synthesize } from "../../checks/synthetic.ts";
import { between, type Place } from "../case.ts";

export function drawHistory(place: Place, operations: number, shape: Partial<Shape> = {}): RunRecords {
  const prng = place.prng("history");
  return synthesize(prng, {
    operations,
    keys: between(prng, 20, 1000),
    clients: between(prng, 4, 16),
    writes: ["put", "put", prng.pick(["put", "swap"]), "delete"],
    unknown: Math.floor(operations / between(prng, 500, 2000)),
    swapsSeenRevisions: true,
    ...shape,
  });
}

export function writeOwn(file: string, { header, watchers, operations, watchEvents }: RunRecords): Promise<void> {
  return writeHistory(file, header, [...watchers, ...operations, ...watchEvents]);
}

/** The operations that every tool's model has: gets and puts, all with a response. */
export function drawRegisters(place: Place, operations: number): readonly OperationRecord[] {
  return drawHistory(place, operations, { writes: ["put"], unknown: 0 }).operations;
}

interface Step {
  readonly process: number;
  readonly type: "invoke" | "ok";
  readonly isPut: boolean;
  readonly key: string;
  readonly value: string | null;
}

const jepsenFunction = ({ isPut }: Step): string => (isPut ? "write" : "read");

export const LINE_FORMATS: Readonly<Record<string, (step: Step) => string>> = {
  jepsen: (step) =>
    `{:process ${step.process}, :type :${step.type}, :f :${jepsenFunction(step)}, :value [${step.key} ${step.value ?? "nil"}]}`,
  "jepsen-json": (step) =>
    `{"process":${step.process},"type":"${step.type}","f":"${jepsenFunction(step)}","value":[${step.key},${step.value}]}`,
  "jepsen-log": (step) =>
    `INFO  jepsen.util - ${step.process}\t:${step.type}\t:${jepsenFunction(step)}\t[${step.key} ${step.value ?? "nil"}]`,
  porcupine: ({ process, type, isPut, key, value }) =>
    `{:process ${process}, :type :${type}, :f :${isPut ? "put" : "get"}, :key "${key}", :value "${value ?? ""}"}`,
};

/** The invocations and completions in order of time. A client alternates between two processes, which never overlap. */
export function stepsOf(operations: readonly OperationRecord[]): readonly Step[] {
  const turns: number[] = [];
  const steps = operations.flatMap(({ client, request, outcome, startNs, endNs }) => {
    turns[client] = 1 - (turns[client] ?? 0);
    const step = { process: 2 * client + turns[client], isPut: request.kind === "put", key: request.key };
    const value = request.value ?? null;
    return [
      { ...step, atNs: startNs, type: "invoke", value },
      { ...step, atNs: endNs, type: "ok", value: value ?? outcome.response.kv?.value ?? null },
    ];
  });
  return steps.sort((a, b) => a.atNs - b.atNs);
}

/** Writes the folder of a report of etcd's robustness tests. */
export function writeRobustness(folder: string, operations: readonly OperationRecord[]): void {
  for (const [client, own] of Map.groupBy(operations, ({ client }) => client)) {
    mkdirSync(join(folder, `client-${client}`), { recursive: true });
    const lines = own.map(({ request: { kind, key: Key, value }, outcome: { response }, startNs, endNs }) => {
      const { kv, revision: Revision } = response;
      const put = { Type: "put-operation", Put: { Key, Value: { Value: value }, LeaseID: 0 } };
      const KVs = kv ? [{ Key, Value: { Value: kv.value }, ModRevision: kv.modRevision, Version: kv.version }] : [];
      const [Input, Output] =
        kind === "put"
          ? [{ Type: "txn", Txn: { OperationsOnSuccess: [put] } }, { Txn: { Failure: false, Results: [{}] } }]
          : [{ Type: "range", Range: { Start: Key, End: "", Limit: 0 } }, { Range: { KVs, Count: KVs.length } }];
      return JSON.stringify({ ClientId: client, Input, Call: startNs, Output: { ...Output, Revision }, Return: endNs });
    });
    appendFileSync(join(folder, `client-${client}`, "operations.json"), `${lines.join("\n")}\n`);
  }
}
