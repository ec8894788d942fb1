/** The `del` command. `txn` reuses its flags and its request builder. */
import { Command } from "commander";
import { DeleteRangeRequest, DeleteRangeResponse } from "../proto/gen/etcdserverpb.ts";
import type { Context } from "./context.ts";
import { keyRange } from "./get.ts";
import { print, printDelete } from "./print.ts";
import { goQuoted } from "./quote.ts";

export interface DelOptions {
  readonly prefix: boolean;
  readonly fromKey: boolean;
  readonly prevKv: boolean;
  readonly range: boolean;
}

const WARNING_MS = 2000;

export function delCommand(): Command {
  return new Command("del")
    .description("Removes the specified key or range of keys [key, range_end)")
    .argument("[arguments...]", "<key> [range_end]")
    .option("--from-key", "delete keys that are greater than or equal to the given key using byte compare")
    .option("--prefix", "delete keys with matching prefix")
    .option("--prev-kv", "return deleted key-value pairs")
    .option("--range", "delete up to range_end without a warning and a delay of 2 seconds");
}

export async function del(context: Context, args: readonly string[], options: DelOptions): Promise<void> {
  const request = delRequest(args, options);
  if (args.length === 2 && !options.range) {
    const { world } = context;
    world.error(
      `Warning: Keys between ${args.map(goQuoted).join(" and ")} will be deleted. Please interrupt the command within ` +
        "next 2 seconds to cancel. You can provide `--range` flag to avoid the delay.",
    );
    await new Promise<void>((resume) => world.clock.after(WARNING_MS, resume));
  }
  print(context, DeleteRangeResponse, await context.client().kv.deleteRange(request), printDelete);
}

export function delRequest(args: readonly string[], options: DelOptions): DeleteRangeRequest {
  return DeleteRangeRequest.create({ ...keyRange("del", args, options), prevKv: options.prevKv });
}
