/** Prints responses in the format that `--write-out` selects. */
import type {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  ResponseOp,
  TxnResponse,
} from "../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../proto/gen/mvccpb.ts";
import type { MessageCodec } from "../proto/wire.ts";
import type { Context } from "./context.ts";
import { addFields } from "./fields.ts";
import { goJson } from "./json.ts";
import type { Output } from "./output.ts";

/**
 * Prints a response in the `--write-out` format. The `simple` callback prints the simple format, and `json` overrides
 * the default JSON where clientv3 has its own response type.
 */
export function print<Message>(
  context: Context,
  codec: MessageCodec<Message>,
  response: Message,
  simple: (context: Context, response: Message) => void,
  json: (response: Message) => string = (message) => goJson(codec, message),
): void {
  const { format } = context.flags;
  if (format === "json") context.line(json(response));
  else if (format === "protobuf") context.world.out(codec.encode(response));
  else if (format === "fields") context.output((output) => addFields(output, codec, response, context.flags));
  else simple(context, response);
}

/** A key and its value in the simple format. */
export function addKeyValue(output: Output, kv: KeyValue, isHex: boolean, valueOnly = false): void {
  if (!valueOnly) output.bytes(kv.key, isHex).text("\n");
  output.bytes(kv.value, isHex).text("\n");
}

function printKeyValues(context: Context, kvs: readonly KeyValue[], valueOnly = false): void {
  context.output((output) => {
    for (const kv of kvs) addKeyValue(output, kv, context.flags.hex, valueOnly);
  });
}

export function printRange(context: Context, response: RangeResponse, valueOnly = false): void {
  printKeyValues(context, response.kvs, valueOnly);
}

export function printPut(context: Context, response: PutResponse): void {
  context.line("OK");
  if (response.prevKv !== null) printKeyValues(context, [response.prevKv]);
}

export function printDelete(context: Context, response: DeleteRangeResponse): void {
  context.line(String(response.deleted));
  printKeyValues(context, response.prevKvs);
}

export function printTxn(context: Context, response: TxnResponse): void {
  context.line(response.succeeded ? "SUCCESS" : "FAILURE");
  for (const operation of response.responses) {
    context.line();
    printOperation(context, operation);
  }
}

function printOperation(context: Context, { response }: ResponseOp): void {
  switch (response?.kind) {
    case "responseRange":
      printRange(context, response.value);
      break;
    case "responsePut":
      printPut(context, response.value);
      break;
    case "responseDeleteRange":
      printDelete(context, response.value);
      break;
    case "responseTxn":
      printTxn(context, response.value);
      break;
    case undefined:
      break;
  }
}
