/**
 * Large responses to deletions and transactions. They are encoded in slices, into pieces that are sent without being
 * concatenated. Protobuf allows fields in any order, and appends the occurrences of a repeated field.
 */
import type { Pieces } from "../../base/codec.ts";
import {
  DeleteRangeResponse,
  type ResponseHeader,
  type ResponseOp,
  TxnResponse,
} from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { fieldPrefix } from "../../proto/wire.ts";
import { EncodedRange } from "./encoded-range.ts";
import type { SliceMeter, Slices } from "./slices.ts";

/** The protobuf tags of TxnResponse's `responses`, and of the kinds of ResponseOp. */
const RESPONSES_TAG = 0x1a;
const OPERATION_TAGS = {
  responseRange: 0x0a,
  responsePut: 0x12,
  responseDeleteRange: 0x1a,
  responseTxn: 0x22,
} as const;

class EncodedResponse implements Pieces {
  readonly header: ResponseHeader | null;
  readonly pieces: readonly Uint8Array[];
  readonly length: number;
  readonly done = null;

  constructor(header: ResponseHeader | null, pieces: readonly Uint8Array[]) {
    this.header = header;
    this.pieces = pieces;
    this.length = pieces.reduce((sum, piece) => sum + piece.length, 0);
  }
}

export class EncodedDeleteRange extends EncodedResponse implements DeleteRangeResponse {
  readonly deleted: number;

  /** `prevKvs` are results of `encodePrevKvs`. */
  constructor(header: ResponseHeader, deleted: number, prevKvs: readonly Uint8Array[]) {
    super(header, [DeleteRangeResponse.encode({ header, deleted, prevKvs: [] }), ...prevKvs]);
    this.deleted = deleted;
  }

  /** Decodes the key-values for in-process callers, on every access. */
  get prevKvs(): readonly KeyValue[] {
    return DeleteRangeResponse.decode(Buffer.concat(this.pieces)).prevKvs;
  }
}

export function encodePrevKvs(prevKvs: readonly KeyValue[]): Uint8Array {
  return DeleteRangeResponse.encode({ header: null, deleted: 0, prevKvs });
}

class EncodedTxn extends EncodedResponse implements TxnResponse {
  readonly succeeded: boolean;

  constructor({ header, succeeded }: TxnResponse, responses: readonly Uint8Array[]) {
    super(header, [TxnResponse.encode({ header, succeeded, responses: [] }), ...responses]);
    this.succeeded = succeeded;
  }

  /** Decodes the responses for in-process callers, on every access. */
  get responses(): readonly ResponseOp[] {
    return TxnResponse.decode(Buffer.concat(this.pieces)).responses;
  }
}

/** Encodes a transaction's response one operation at a time, reusing the pieces of those that are already encoded. */
export function* encodeTxn(txn: TxnResponse, meter: SliceMeter): Slices<TxnResponse & Pieces> {
  const pieces: Uint8Array[] = [];
  for (const { response } of txn.responses) {
    if (meter.isFull) yield;
    const value = response?.kind === "responseTxn" ? yield* encodeTxn(response.value, meter) : response?.value;
    if (response !== null && (value instanceof EncodedResponse || value instanceof EncodedRange)) {
      const prefix = fieldPrefix(OPERATION_TAGS[response.kind], value.length);
      pieces.push(fieldPrefix(RESPONSES_TAG, prefix.length + value.length), prefix);
      for (const piece of value.pieces) pieces.push(piece);
      continue;
    }
    const piece = TxnResponse.encode({ header: null, succeeded: false, responses: [{ response }] });
    pieces.push(piece);
    meter.spend(1, piece.length);
  }
  return new EncodedTxn(txn, pieces);
}
