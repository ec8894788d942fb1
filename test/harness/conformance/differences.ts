/** The differences that the real comparison finds in a response. */
import { GrpcError } from "../../../src/grpc/status.ts";
import { endingOf } from "../../../src/harness/conformance/exchange.ts";
import type { Difference, RowObservation } from "../../../src/harness/conformance/result.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";

export function differenceOf(expected: unknown, actual: object, method = KV.Range): Difference | undefined {
  const response = actual instanceof GrpcError ? actual : method.response.create(actual);
  return endingOf({ method, request: method.request.create(), expected }, response)?.difference;
}

/** A key has this version in place of 2. */
export function wrongVersion(version: number): Difference | undefined {
  return differenceOf({ kvs: [{ version: 2 }] }, { kvs: [{ version }] });
}

/** The field that is wrong and its value as JSON, or the detail of a row that is not wrong in a field. */
export function wrongPartOf({ difference, detail }: RowObservation): string {
  return difference !== undefined && "path" in difference
    ? `${difference.path} ${JSON.stringify(difference.actual)}`
    : detail;
}
