/** Assembles the etcdctl command tree, runs the selected command, and turns errors into messages and exit codes. */
import { Command } from "commander";
import { EndpointError } from "../client/errors.ts";
import { GrpcError } from "../grpc/status.ts";
import { authGroup } from "./auth.ts";
import { checkGroup } from "./check.ts";
import type { Action, AddCommand } from "./command.ts";
import { firstArgument, isHelp, optionValues, parseWords, selectCommand } from "./command-line.ts";
import { COMPLETE, completion, completionCommand, completions } from "./completion.ts";
import { addConcurrencyCommands } from "./concurrency.ts";
import { Context, FORMATS, type Format, type World } from "./context.ts";
import { del, delCommand } from "./del.ts";
import { downgradeGroup } from "./downgrade.ts";
import {
  clusterFlag,
  endpointHashKv,
  endpointHashKvCommand,
  endpointHealth,
  endpointHealthCommand,
  endpointStatus,
  endpointStatusCommand,
} from "./endpoint.ts";
import { badArguments, CommandError, ExitCode, errorText } from "./errors.ts";
import { get, getCommand } from "./get.ts";
import { GLOBAL_OPTIONS, globalFlags } from "./global-flags.ts";
import {
  leaseGrant,
  leaseGrantCommand,
  leaseKeepAlive,
  leaseKeepAliveCommand,
  leaseList,
  leaseListCommand,
  leaseRevoke,
  leaseRevokeCommand,
  leaseTimeToLive,
  leaseTimeToLiveCommand,
} from "./lease.ts";
import {
  alarmDisarm,
  alarmDisarmCommand,
  alarmList,
  alarmListCommand,
  compaction,
  compactionCommand,
  defrag,
  defragCommand,
} from "./maintenance.ts";
import { makeMirror, makeMirrorCommand } from "./make-mirror.ts";
import {
  memberAdd,
  memberAddCommand,
  memberList,
  memberListCommand,
  memberPromote,
  memberPromoteCommand,
  memberRemove,
  memberRemoveCommand,
  memberUpdate,
  memberUpdateCommand,
} from "./member.ts";
import { moveLeader, moveLeaderCommand } from "./move-leader.ts";
import { put, putCommand } from "./put.ts";
import { requireUtf8 } from "./raw-bytes.ts";
import { snapshotRestore, snapshotRestoreCommand } from "./restore.ts";
import { roleGroup } from "./role.ts";
import { snapshotSave, snapshotSaveCommand, snapshotStatus, snapshotStatusCommand } from "./snapshot.ts";
import { readLine } from "./stdin.ts";
import { txn, txnCommand } from "./txn.ts";
import { userGroup } from "./user.ts";
import { version, versionCommand } from "./version.ts";
import { watch, watchCommand } from "./watch.ts";

/** The output formats of commands with a single protobuf response. */
const MESSAGE_FORMATS: readonly Format[] = ["simple", "json", "fields", "protobuf"];
/** The output formats of commands that print a row for each endpoint. */
const ENDPOINT_FORMATS: readonly Format[] = ["simple", "json", "fields", "table"];
/** The commands whose arguments are keys and values, and so may be any bytes. */
const BINARY_COMMANDS: readonly string[] = ["get", "put", "del", "watch"];

interface Runnable {
  readonly action: Action<never>;
  readonly formats: readonly Format[];
}

/** Runs a command line (without the program name), prints any error, and returns the exit code. */
export async function run(argv: readonly string[], world: World): Promise<number> {
  try {
    await dispatch(argv, world);
    return ExitCode.SUCCESS;
  } catch (error) {
    return report(error, world);
  }
}

async function dispatch(argv: readonly string[], world: World): Promise<void> {
  const runnables = new Map<Command, Runnable>();
  const program = buildProgram(world.name, (parent, command, action, formats = MESSAGE_FORMATS) => {
    runnables.set(command, { action, formats });
    parent.addCommand(command.configureHelp({ showGlobalOptions: true }));
  });
  if (argv[0] === COMPLETE) {
    const typed = (await readLine(world.stdin)).replace(/\r$/, "");
    for (const candidate of completions(program, typed)) world.out(`${candidate}\n`);
    return;
  }
  const { command, rest, wantsHelp } = selectCommand(program, argv);
  const runnable = runnables.get(command);
  if (runnable === undefined) return showGroup(command, rest, wantsHelp, world);
  const line = parseWords(command, rest);
  if (wantsHelp || line.wantsHelp) return world.out(command.helpInformation());
  if (line.args.length > 0 && command.registeredArguments.length === 0)
    throw badArguments(`${pathOf(command)} command does not accept any arguments`);
  for (const [option, value] of line.given) requireUtf8([String(value)], `--${option.name()}`);
  if (!BINARY_COMMANDS.includes(pathOf(command))) requireUtf8(line.args, `an argument of ${pathOf(command)}`);
  const context = new Context(world, await globalFlags(line, world, runnable.formats));
  try {
    await runnable.action(context, line.args, optionValues<never>(command, line), line.separator);
  } finally {
    context.close();
  }
}

/** Prints the help of a command that only has subcommands, unless `words` name one that does not exist. */
function showGroup(group: Command, words: readonly string[], wantsHelp: boolean, world: World): void {
  const unknown = words[firstArgument(group, words)];
  if (!wantsHelp && !words.some(isHelp)) {
    const hint = "Run 'etcdctl --help' for usage.";
    if (unknown !== undefined)
      throw new CommandError(ExitCode.ERROR, `unknown command "${unknown}" for "etcdctl"\n${hint}`);
    // Only to report an unknown flag.
    parseWords(group, words);
  }
  world.out(group.helpInformation());
}

function pathOf(command: Command): string {
  return command.parent?.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name();
}

function buildProgram(name: string, add: AddCommand): Command {
  const program = new Command(name).description("A simple command line client for etcd3.");
  for (const option of GLOBAL_OPTIONS) program.addOption(option);
  add(program, getCommand(), get);
  add(program, putCommand(), put);
  add(program, delCommand(), del);
  add(program, txnCommand(), txn);
  add(program, watchCommand(), watch);
  add(program, compactionCommand(), compaction, FORMATS);
  add(program, defragCommand(), defrag, FORMATS);
  add(program, makeMirrorCommand(), makeMirror, FORMATS);
  add(program, moveLeaderCommand(), moveLeader);
  add(program, versionCommand(), version, FORMATS);
  addConcurrencyCommands(program, add);
  const lease = new Command("lease").description("Lease related commands");
  add(lease, leaseGrantCommand(), leaseGrant);
  add(lease, leaseRevokeCommand(), leaseRevoke);
  add(lease, leaseTimeToLiveCommand(), leaseTimeToLive);
  add(lease, leaseListCommand(), leaseList);
  add(lease, leaseKeepAliveCommand(), leaseKeepAlive);
  const member = new Command("member").description("Membership related commands");
  add(member, memberListCommand(), memberList, FORMATS);
  add(member, memberAddCommand(), memberAdd);
  add(member, memberRemoveCommand(), memberRemove);
  add(member, memberUpdateCommand(), memberUpdate);
  add(member, memberPromoteCommand(), memberPromote);
  const endpoint = new Command("endpoint").description("Endpoint related commands").option(...clusterFlag);
  add(endpoint, endpointHealthCommand(), endpointHealth, ENDPOINT_FORMATS);
  add(endpoint, endpointStatusCommand(), endpointStatus, ENDPOINT_FORMATS);
  add(endpoint, endpointHashKvCommand(), endpointHashKv, ENDPOINT_FORMATS);
  const alarm = new Command("alarm").description("Alarm related commands");
  add(alarm, alarmListCommand(), alarmList);
  add(alarm, alarmDisarmCommand(), alarmDisarm);
  const snapshot = new Command("snapshot").description("Manages etcd node snapshots");
  add(snapshot, snapshotSaveCommand(), snapshotSave, FORMATS);
  add(snapshot, snapshotStatusCommand(), snapshotStatus, ["simple", "json", "table"]);
  add(snapshot, snapshotRestoreCommand(), snapshotRestore);
  const others = [authGroup(add), userGroup(add), roleGroup(add), downgradeGroup(add), checkGroup(add)];
  for (const group of [lease, member, endpoint, alarm, snapshot, ...others]) program.addCommand(group);
  add(program, completionCommand(), completion, FORMATS);
  const options = new Command("options").description("Lists the flags that every command takes");
  add(program, options, async (context) => listOptions(context, program), FORMATS);
  // `selectCommand` handles this command. It is declared so that it is listed and can be abbreviated.
  program.addCommand(new Command("help").description("Help about any command").argument("[command...]"));
  return program;
}

function listOptions(context: Context, program: Command): void {
  const help = program.helpInformation();
  context.line("The following options can be passed to any command:\n");
  context.line(/^Options:\n(.*?)\n\n/ms.exec(help)?.[1] ?? help);
}

/** Prints an expected error and returns its exit code. Throws any other. */
export function report(error: unknown, world: World): number {
  if (error instanceof CommandError) {
    if (error.message !== "") world.error(`Error: ${error.message}`);
    return error.exitCode;
  }
  if (!(error instanceof GrpcError || error instanceof EndpointError)) throw error;
  world.error(`Error: ${errorText(error)}`);
  return error instanceof GrpcError ? ExitCode.ERROR : ExitCode.BAD_ARGUMENTS;
}
