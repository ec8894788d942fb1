/** The `compaction`, `alarm` and `defrag` commands. */
import { Command } from "commander";
import { AlarmAction, type AlarmMember, AlarmResponse, AlarmType } from "../proto/gen/etcdserverpb.ts";
import { nameOfValue } from "../proto/wire.ts";
import type { Context } from "./context.ts";
import { clusterFlag, type EndpointOptions, endpointsOf } from "./endpoint.ts";
import { badArguments, CommandError, ExitCode, errorText } from "./errors.ts";
import { print } from "./print.ts";
import { formatDuration } from "./text.ts";

interface CompactionOptions {
  readonly physical: boolean;
}

export function compactionCommand(): Command {
  return new Command("compaction")
    .description("Compacts the event history in etcd")
    .argument("[revision]")
    .option("--physical", "'true' to wait for compaction to physically remove all old revisions");
}

export async function compaction(
  context: Context,
  args: readonly string[],
  { physical }: CompactionOptions,
): Promise<void> {
  const [text] = args;
  if (text === undefined || args.length !== 1) throw badArguments("compaction command needs 1 argument");
  if (!/^[+-]?\d+$/.test(text))
    throw new CommandError(ExitCode.ERROR, `strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax`);
  await context.client().kv.compact({ revision: Number(text), physical });
  // Like etcdctl, this command ignores `--write-out`.
  context.line(`compacted revision ${Number(text)}`);
}

export function alarmListCommand(): Command {
  return new Command("list").description("Lists all alarms");
}

export async function alarmList(context: Context): Promise<void> {
  print(context, AlarmResponse, await context.client().maintenance.alarm({}), printAlarms);
}

export function alarmDisarmCommand(): Command {
  return new Command("disarm").description("Disarms all alarms");
}

/** Disarms the active alarms one by one, and prints those that it disarmed. */
export async function alarmDisarm(context: Context): Promise<void> {
  const { maintenance } = context.client();
  const raised = await maintenance.alarm({});
  const disarmed: AlarmMember[] = [];
  for (const { memberId, alarm } of raised.alarms) {
    const { alarms } = await maintenance.alarm({ action: AlarmAction.DEACTIVATE, memberId, alarm });
    disarmed.push(...alarms);
  }
  print(context, AlarmResponse, { ...raised, alarms: disarmed }, printAlarms);
}

function printAlarms(context: Context, { alarms }: AlarmResponse): void {
  for (const { memberId, alarm } of alarms)
    context.line(`memberID:${memberId} alarm:${nameOfValue(AlarmType, alarm) ?? alarm}`);
}

export function defragCommand(): Command {
  return new Command("defrag")
    .description("Defragments the storage of the etcd members with given endpoints")
    .option(...clusterFlag);
}

export async function defrag(context: Context, _args: readonly string[], options: EndpointOptions): Promise<void> {
  const { clock } = context.world;
  let failed = false;
  for (const endpoint of await endpointsOf(context, options)) {
    const startMs = clock.monotonicMs();
    const took = (): string => `took ${formatDuration(clock.monotonicMs() - startMs)}`;
    try {
      await context.client([endpoint]).maintenance.defragment();
      context.line(`Finished defragmenting etcd member[${endpoint}]. ${took()}`);
    } catch (error) {
      failed = true;
      context.world.error(`Failed to defragment etcd member[${endpoint}]. ${took()}. (${errorText(error as Error)})`);
    }
  }
  if (failed) throw new CommandError(ExitCode.ERROR, "");
}
