/** The `watch` command, which can run a program for each event, or read its watches from standard input. */

import { Command } from "commander";
import type { EtcdClient } from "../client/client.ts";
import { WatchError } from "../client/errors.ts";
import { ResponseHeader, WatchCreateRequest, WatchResponse } from "../proto/gen/etcdserverpb.ts";
import { Event, EventType } from "../proto/gen/mvccpb.ts";
import { optionValues, parseWords } from "./command-line.ts";
import type { Context } from "./context.ts";
import { badArguments, CommandError, ExitCode } from "./errors.ts";
import { addEventFields, addFields } from "./fields.ts";
import { keyRange } from "./get.ts";
import { goJson, goString } from "./json.ts";
import { pacedWatch } from "./paced-watch.ts";
import { addKeyValue } from "./print.ts";
import { goQuoted } from "./quote.ts";
import { requireUtf8 } from "./raw-bytes.ts";
import { Lines } from "./stdin.ts";
import { parseInteger } from "./text.ts";
import { splitWords } from "./txn-parse.ts";

export interface WatchOptions {
  readonly interactive: boolean;
  readonly prefix: boolean;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
  readonly rev: string;
}

interface Watch {
  readonly request: WatchCreateRequest;
  /** The program to run for each event, with its arguments; empty for none. */
  readonly command: readonly string[];
}

const INTERACTIVE_WATCHES_MAX = 1000;

export function watchCommand(): Command {
  return new Command("watch")
    .description("Watches events stream on keys or prefixes")
    .argument("[arguments...]", "<key> [range_end] [-- exec-command arg1 arg2 ...]")
    .option("-i, --interactive", 'Read "watch ..." and "progress" lines from standard input')
    .option("--prefix", "Watch on a prefix if prefix is set")
    .option("--prev-kv", "get the previous key-value pair before the event happens")
    .option("--progress-notify", "get periodic watch progress notification from server")
    .option("--rev <revision>", "Revision to start watching", "0");
}

/** Prints events until the server cancels the watch or the process is terminated. */
export async function watch(
  context: Context,
  args: readonly string[],
  options: WatchOptions,
  separator: number | null,
): Promise<void> {
  const preset = presetRange(context);
  if (options.interactive) return interact(context, preset);
  const wanted = parseWatch(args, options, separator, preset);
  await follow(context, context.lastingClient(), wanted);
  throw new CommandError(ExitCode.INTERRUPTED, "watch is canceled by the server");
}

/** The key and range end from the environment, which replace the arguments. */
function presetRange({ world }: Context): readonly string[] {
  const { ETCDCTL_WATCH_KEY: key, ETCDCTL_WATCH_RANGE_END: end } = world.environment;
  if (key) return end ? [key, end] : [key];
  if (end) throw badArguments(`ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${goQuoted(end)}`);
  return [];
}

function parseWatch(
  args: readonly string[],
  options: WatchOptions,
  separator: number | null,
  preset: readonly string[],
): Watch {
  if (separator === args.length) throw badArguments("bad number of arguments (found separator --, but no commands)");
  const split = separator ?? args.length;
  if (preset.length > 0 && split > 0) throw badArguments("bad number of arguments (found conflicting environment key)");
  const keys = [...preset, ...args.slice(0, split)];
  if (keys.length === 0 || keys.length > 2) throw badArguments("bad number of arguments");
  if (keys.length === 2 && options.prefix) throw badArguments("`range_end` and `--prefix` are mutually exclusive");
  const request = WatchCreateRequest.create({
    ...keyRange("watch", keys, { prefix: options.prefix, fromKey: false }),
    startRevision: parseInteger(options.rev, "rev"),
    prevKv: options.prevKv,
    progressNotify: options.progressNotify,
  });
  const command = args.slice(split);
  requireUtf8(command, "the command to run");
  return { request, command };
}

/** Starts a watch for each `watch` line. As in Go's etcdctl, the end of the input ends the command with an error. */
async function interact(context: Context, preset: readonly string[]): Promise<void> {
  const { world } = context;
  const client = context.lastingClient();
  const lines = new Lines(world.stdin, "error reading watch request line: EOF");
  const parser = watchCommand();
  let active = 0;
  await new Promise<never>((_, fail) => {
    const read = async (): Promise<void> => {
      for (;;) {
        const text = await lines.next();
        const [name, ...words] = splitWords(text);
        if (name === undefined) world.error(`Invalid command: ${text} (watch and progress supported)`);
        else if (name === "progress") client.watch.requestProgress();
        else if (name !== "watch") world.error(`Invalid command ${text} (only support watch)`);
        else if (words.length + preset.length === 0)
          world.error(`Invalid command ${text} (command type or key is not provided)`);
        else if (active === INTERACTIVE_WATCHES_MAX)
          world.error(`Invalid command ${text} (at most ${INTERACTIVE_WATCHES_MAX} watches can be active)`);
        else {
          const line = parseWords(parser, words);
          const wanted = parseWatch(line.args, optionValues(parser, line), line.separator, preset);
          active++;
          follow(context, client, wanted).then(() => active--, fail);
        }
      }
    };
    read().catch(fail);
  });
}

/** Prints a watch's events and runs its command for each, one at a time. Resolves when the watch has ended. */
async function follow(context: Context, client: EtcdClient, { request, command }: Watch): Promise<void> {
  try {
    for await (const response of pacedWatch(client.watch, request)) {
      const revision = response.header?.revision ?? 0;
      if (response.events.length === 0) context.line(`progress notify: ${revision}`);
      printWatch(context, response);
      if (command.length > 0) for (const event of response.events) await execute(context, command, event, revision);
    }
  } catch (error) {
    if (!(error instanceof WatchError)) throw error;
    if (error.response !== null && context.flags.format !== "simple") printWatch(context, error.response);
    context.world.error(`watch was canceled (${error.message})`);
  }
}

/** Runs the command without a shell. The event reaches it only through variables, quoted as by Go's etcdctl. */
async function execute(context: Context, command: readonly string[], event: Event, revision: number): Promise<void> {
  const code = await context.world.run(command, {
    ETCD_WATCH_REVISION: String(revision),
    ETCD_WATCH_EVENT_TYPE: goQuoted(typeName(event)),
    ETCD_WATCH_KEY: goQuoted(event.kv?.key ?? ""),
    ETCD_WATCH_VALUE: goQuoted(event.kv?.value ?? ""),
  });
  if (code === 0) return;
  context.world.error(`command [${command.map(goQuoted).join(" ")}] error (exit status ${code})`);
  throw new CommandError(ExitCode.ERROR, "");
}

/** The formats follow clientv3's WatchResponse, which has fewer fields than the protobuf message. */
function printWatch(context: Context, response: WatchResponse): void {
  const { format } = context.flags;
  const { events, compactRevision, canceled, created, cancelReason } = response;
  const header = response.header ?? ResponseHeader.create();
  if (format === "json") {
    const list = events.length === 0 ? "null" : `[${events.map((each) => goJson(Event, each))}]`;
    const start = `"Header":${goJson(ResponseHeader, header)},"Events":${list}`;
    const state = `"CompactRevision":${compactRevision},"Canceled":${canceled},"Created":${created}`;
    context.line(`{${start},${state},"CancelReason":${goString(cancelReason)}}`);
  } else if (format === "protobuf") {
    const shown = WatchResponse.create({ header, events, compactRevision, canceled, created });
    context.world.out(WatchResponse.encode(shown));
  } else if (format === "fields") {
    context.output((output) => {
      addFields(output, ResponseHeader, header, context.flags);
      for (const event of events) addEventFields(output, event, context.flags);
    });
  } else {
    context.output((output) => {
      for (const event of events) {
        output.text(typeName(event)).text("\n");
        for (const kv of [event.prevKv, event.kv]) if (kv !== null) addKeyValue(output, kv, context.flags.hex);
      }
    });
  }
}

function typeName({ type }: Event): string {
  return type === EventType.PUT ? "PUT" : "DELETE";
}
