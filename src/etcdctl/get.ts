/** The `get` command. `txn` reuses its flags and its request builder. */

import { Command, Option } from "commander";
import { prefixEnd } from "../base/bytes.ts";
import { RangeRequest, RangeResponse, SortOrder, SortTarget } from "../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../proto/gen/mvccpb.ts";
import type { Context } from "./context.ts";
import { badArguments, CommandError, ExitCode } from "./errors.ts";
import { print, printRange } from "./print.ts";
import { bytesOf, parseInteger } from "./text.ts";

export interface GetOptions {
  readonly prefix: boolean;
  readonly fromKey: boolean;
  readonly limit: string;
  readonly order?: string;
  readonly sortBy?: string;
  readonly rev: string;
  readonly keysOnly: boolean;
  readonly printValueOnly: boolean;
  readonly consistency: string;
  readonly countOnly: boolean;
  readonly stream: boolean;
  readonly minCreateRev: string;
  readonly maxCreateRev: string;
  readonly minModRev: string;
  readonly maxModRev: string;
}

const ORDERS: Readonly<Record<string, SortOrder>> = { ASCEND: SortOrder.ASCEND, DESCEND: SortOrder.DESCEND };
const { CREATE, KEY, MOD: MODIFY, VALUE, VERSION } = SortTarget;
const TARGETS: Readonly<Record<string, SortTarget>> = { CREATE, KEY, MODIFY, VALUE, VERSION };

export function consistencyOption(): Option {
  return new Option("--consistency <mode>", "Linearizable(l) or Serializable(s)").choices(["l", "s"]).default("l");
}

/** Parses the value of `--consistency`. Throws CommandError. */
export function isSerializable(consistency: string): boolean {
  if (consistency === "l" || consistency === "s") return consistency === "s";
  throw new CommandError(ExitCode.BAD_FEATURE, `unknown consistency flag "${consistency}"`);
}

export function getCommand(): Command {
  return new Command("get")
    .description("Gets the key or a range of keys")
    .argument("[arguments...]", "<key> [range_end]")
    .addOption(consistencyOption())
    .option("--count-only", 'Get only the count; needs the "fields" output format')
    .option("--from-key", "Get keys that are greater than or equal to the given key using byte compare")
    .option("--keys-only", "Get only the keys")
    .option("--limit <count>", "Maximum number of results", "0")
    .option("--max-create-rev <revision>", "Maximum create revision", "0")
    .option("--max-mod-rev <revision>", "Maximum modification revision", "0")
    .option("--min-create-rev <revision>", "Minimum create revision", "0")
    .option("--min-mod-rev <revision>", "Minimum modification revision", "0")
    .addOption(new Option("--order <order>", "Order of results; ASCEND by default").choices(Object.keys(ORDERS)))
    .option("--prefix", "Get keys with matching prefix")
    .option("--print-value-only", 'Only write values when using the "simple" output format')
    .option("--rev <revision>", "Specify the kv revision", "0")
    .addOption(new Option("--sort-by <target>", "Sort target").choices(Object.keys(TARGETS)))
    .option("--stream", "Use the RangeStream RPC (etcd 3.7), which sends a large range in chunks");
}

export async function get(context: Context, args: readonly string[], options: GetOptions): Promise<void> {
  const request = getRequest(args, options);
  if (options.countOnly && context.flags.format !== "fields")
    throw badArguments("--count-only is only for `--write-out=fields`");
  const simple = (_: Context, response: RangeResponse): void => printRange(context, response, options.printValueOnly);
  const { kv } = context.client();
  if (!options.stream) return print(context, RangeResponse, await kv.range(request), simple);
  // The simple format needs no total, so its memory does not grow with the range.
  if (context.flags.format === "simple") return kv.rangeStream(request, (chunk) => simple(context, chunk));
  const kvs: KeyValue[] = [];
  let last = RangeResponse.create();
  await kv.rangeStream(request, (chunk) => {
    for (const each of chunk.kvs) kvs.push(each);
    last = chunk;
  });
  print(context, RangeResponse, { ...last, kvs }, simple);
}

/**
 * The key range given by the arguments `<key> [range_end]`, `--prefix` and `--from-key`. `name` is the command, for
 * errors.
 */
export function keyRange(
  name: string,
  args: readonly string[],
  options: { readonly prefix: boolean; readonly fromKey: boolean },
): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  const { prefix, fromKey } = options;
  if (prefix && fromKey) throw badArguments("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  const [key, end] = args;
  if (key === undefined || args.length > 2)
    throw badArguments(`${name} command needs one argument as key and an optional argument as range_end`);
  if (end !== undefined && (prefix || fromKey))
    throw badArguments("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
  const bytes = bytesOf(key);
  const everything = new Uint8Array(1);
  if (prefix)
    return bytes.length === 0 ? { key: everything, rangeEnd: everything } : { key: bytes, rangeEnd: prefixEnd(bytes) };
  if (fromKey) return { key: bytes.length === 0 ? everything : bytes, rangeEnd: everything };
  return { key: bytes, rangeEnd: bytesOf(end ?? "") };
}

export function getRequest(args: readonly string[], options: GetOptions): RangeRequest {
  const range = keyRange("get", args, options);
  const { keysOnly, countOnly } = options;
  if (keysOnly && countOnly)
    throw badArguments("`--keys-only` and `--count-only` cannot be set at the same time, choose one");
  const [minCreateRevision, maxCreateRevision] = bounds("create", options.minCreateRev, options.maxCreateRev);
  const [minModRevision, maxModRevision] = bounds("mod", options.minModRev, options.maxModRev);
  return RangeRequest.create({
    ...range,
    serializable: isSerializable(options.consistency),
    limit: parseInteger(options.limit, "limit"),
    revision: parseInteger(options.rev, "rev"),
    ...sorting(options),
    keysOnly,
    countOnly,
    minCreateRevision,
    maxCreateRevision,
    minModRevision,
    maxModRevision,
  });
}

/** The limits of a revision filter. 0 stands for none, and so does a negative flag. */
function bounds(kind: "create" | "mod", minText: string, maxText: string): readonly [number, number] {
  const min = Math.max(0, parseInteger(minText, `min-${kind}-rev`));
  const max = Math.max(0, parseInteger(maxText, `max-${kind}-rev`));
  if (max > 0 && min > max)
    throw new CommandError(ExitCode.BAD_FEATURE, `--min-${kind}-rev=${min} is greater than --max-${kind}-rev=${max}`);
  return [min, max];
}

function sorting({ order = "", sortBy = "" }: GetOptions): { sortOrder: SortOrder; sortTarget: SortTarget } {
  const sortOrder = order === "" ? SortOrder.NONE : ORDERS[order.toUpperCase()];
  const sortTarget = sortBy === "" ? KEY : TARGETS[sortBy.toUpperCase()];
  if (sortOrder === undefined) throw new CommandError(ExitCode.BAD_FEATURE, `bad sort order ${order}`);
  if (sortTarget === undefined) throw new CommandError(ExitCode.BAD_FEATURE, `bad sort target ${sortBy}`);
  return { sortOrder, sortTarget };
}
