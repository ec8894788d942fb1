/** Assembles the etcdctl command tree, resolves global flags, and turns errors into messages and exit codes. */
import { Command, CommanderError, Option } from "commander";
import { durationError, parseDurationMs } from "../base/duration.ts";
import { EndpointError, splitEndpoints } from "../client/endpoints.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import { authGroup } from "./auth.ts";
import type { AddCommand } from "./command.ts";
import { addPrefixAliases } from "./command-prefixes.ts";
import { addConcurrencyCommands } from "./concurrency.ts";
import { Context, type GlobalFlags, type World } from "./context.ts";
import { del, delCommand } from "./del.ts";
import { downgradeGroup } from "./downgrade.ts";
import {
  endpointHashKv,
  endpointHashKvCommand,
  endpointHealth,
  endpointHealthCommand,
  endpointStatus,
  endpointStatusCommand,
} from "./endpoint.ts";
import { badArguments, CommandError, ExitCode } from "./errors.ts";
import { get, getCommand } from "./get.ts";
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
import { LOGIN_OPTIONS, loginFlags, promptIfNeeded } from "./login.ts";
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
import { snapshotRestore, snapshotRestoreCommand } from "./restore.ts";
import { roleGroup } from "./role.ts";
import { snapshotSave, snapshotSaveCommand, snapshotStatus, snapshotStatusCommand } from "./snapshot.ts";
import { TLS_OPTIONS, tlsFlags } from "./tls.ts";
import { txn, txnCommand } from "./txn.ts";
import { userGroup } from "./user.ts";
import { version, versionCommand } from "./version.ts";
import { watch, watchCommand } from "./watch.ts";

const GLOBAL_OPTIONS: readonly Option[] = [
  new Option("--endpoints <list>", "gRPC endpoints").default("127.0.0.1:2379"),
  new Option("--command-timeout <duration>", "timeout for short running command").default("5s"),
  new Option("--dial-timeout <duration>", "dial timeout for client connections").default("2s"),
  new Option("--hex", "print byte strings as hex encoded strings"),
  new Option("-w, --write-out <format>", "set the output format (fields, json, protobuf, simple, table)").default(
    "simple",
  ),
  ...LOGIN_OPTIONS,
  ...TLS_OPTIONS,
  // Accepted for compatibility and ignored: this client manages its own keepalives and has no debug log.
  new Option("--keepalive-time <duration>", "keepalive time for client connections").hideHelp(),
  new Option("--keepalive-timeout <duration>", "keepalive timeout for client connections").hideHelp(),
  new Option("--debug", "enable client-side debug logging").hideHelp(),
];

type Formats = readonly GlobalFlags["format"][];

/** The output formats of commands with a single protobuf response. */
const FORMATS: Formats = ["simple", "json", "fields", "protobuf"];
/** The output formats of commands that do not support `fields` and `protobuf`, such as `watch` and `endpoint`. */
const BASIC_FORMATS: Formats = ["simple", "json"];

/** Runs a command line (without the program name), prints any error, and returns the exit code. */
export async function run(argv: readonly string[], world: World): Promise<number> {
  try {
    await buildProgram(world).parseAsync(normalizeBooleans(argv), { from: "user" });
    return ExitCode.SUCCESS;
  } catch (error) {
    return report(error, world);
  }
}

function buildProgram(world: World): Command {
  const program = new Command("etcdctl").description("A simple command line client for etcd3.");
  const add: AddCommand = (parent, command, action, formats = FORMATS) => {
    for (const option of GLOBAL_OPTIONS) command.addOption(option);
    command.action(async () => {
      const user = await promptIfNeeded(
        loginFlags((option) => readFlag(command, world.environment, option)),
        world,
      );
      const context = new Context(world, globalFlags(command, world.environment, formats), user);
      try {
        await action(context, command.args, command.opts() as never);
      } finally {
        context.close();
      }
    });
    parent.addCommand(command);
  };
  add(program, getCommand(), get);
  add(program, putCommand(), put);
  add(program, delCommand(), del);
  add(program, txnCommand(), txn);
  add(program, watchCommand(), watch, BASIC_FORMATS);
  add(program, compactionCommand(), compaction);
  add(program, defragCommand(), defrag);
  add(program, moveLeaderCommand(), moveLeader);
  add(program, versionCommand(), version);
  addConcurrencyCommands(program, add);
  const lease = new Command("lease").description("Lease related commands");
  add(lease, leaseGrantCommand(), leaseGrant);
  add(lease, leaseRevokeCommand(), leaseRevoke);
  add(lease, leaseTimeToLiveCommand(), leaseTimeToLive);
  add(lease, leaseListCommand(), leaseList);
  add(lease, leaseKeepAliveCommand(), leaseKeepAlive);
  const member = new Command("member").description("Membership related commands");
  add(member, memberListCommand(), memberList, [...FORMATS, "table"]);
  add(member, memberAddCommand(), memberAdd);
  add(member, memberRemoveCommand(), memberRemove);
  add(member, memberUpdateCommand(), memberUpdate);
  add(member, memberPromoteCommand(), memberPromote);
  const endpoint = new Command("endpoint").description("Endpoint related commands");
  add(endpoint, endpointHealthCommand(), endpointHealth, BASIC_FORMATS);
  add(endpoint, endpointStatusCommand(), endpointStatus, [...BASIC_FORMATS, "table"]);
  add(endpoint, endpointHashKvCommand(), endpointHashKv, [...BASIC_FORMATS, "table"]);
  const alarm = new Command("alarm").description("Alarm related commands");
  add(alarm, alarmListCommand(), alarmList);
  add(alarm, alarmDisarmCommand(), alarmDisarm);
  const snapshot = new Command("snapshot").description("Manages etcd node snapshots");
  add(snapshot, snapshotSaveCommand(), snapshotSave);
  add(snapshot, snapshotStatusCommand(), snapshotStatus, [...BASIC_FORMATS, "table"]);
  add(snapshot, snapshotRestoreCommand(), snapshotRestore);
  const others = [authGroup(add), userGroup(add), roleGroup(add), downgradeGroup(add)];
  for (const group of [lease, member, endpoint, alarm, snapshot, ...others]) program.addCommand(group);
  program.addCommand(helpCommand(program));
  for (const option of GLOBAL_OPTIONS) program.addOption(option);
  addPrefixAliases(program);
  program.name(world.name);
  overrideExit(program, world);
  return program;
}

/** Replaces commander's built-in help command, which cannot be abbreviated. */
function helpCommand(program: Command): Command {
  return new Command("help")
    .description("Help about any command")
    .argument("[command...]")
    .action(async (words: readonly string[]) => {
      await program.parseAsync([...words, "--help"], { from: "user" });
    });
}

/** Keeps commander from exiting and from printing errors; `report` handles both. */
function overrideExit(command: Command, world: World): void {
  const writeOut = (text: string): void => world.out(text);
  command.exitOverride().configureOutput({ writeOut, writeErr: writeOut, outputError() {} });
  for (const child of command.commands) overrideExit(child, world);
}

function globalFlags(command: Command, environment: World["environment"], formats: Formats): GlobalFlags {
  const values = new Map(GLOBAL_OPTIONS.map((option) => [option.name(), readFlag(command, environment, option)]));
  const read = (name: string): unknown => values.get(name);
  const [endpoints, format] = ["endpoints", "write-out"].map((name) => String(read(name))) as [string, string];
  const [commandTimeoutMs, dialTimeoutMs] = ["command-timeout", "dial-timeout"].map((name) =>
    duration(String(read(name)), name),
  ) as [number, number];
  const known = formats.find((candidate) => candidate === format);
  if (known === undefined) throw new CommandError(ExitCode.BAD_FEATURE, `${format} not supported as output format`);
  const hex = String(read("hex")) === "true";
  const tls = tlsFlags(read);
  return { endpoints: splitEndpoints(endpoints), commandTimeoutMs, dialTimeoutMs, format: known, hex, tls };
}

/**
 * A global flag's value from the command line (before or after the command name) or its ETCDCTL_ variable. Giving both
 * is an error, as in Go's etcdctl.
 */
function readFlag(command: Command, environment: World["environment"], option: Option): unknown {
  const name = option.attributeName();
  const variable = `ETCDCTL_${(option.long as string).slice(2).toUpperCase().replaceAll("-", "_")}`;
  const fromEnvironment = environment[variable];
  let at: Command | null = command;
  while (at !== null && at.getOptionValueSource(name) !== "cli") at = at.parent;
  if (at === null) return fromEnvironment ?? command.getOptionValue(name);
  if (fromEnvironment === undefined) return at.getOptionValue(name);
  const conflict = `conflicting environment variable "${variable}" is shadowed by corresponding command-line flag`;
  throw new CommandError(ExitCode.ERROR, `${conflict} (either unset environment variable or disable flag)`);
}

function duration(text: string, flag: string): number {
  const ms = parseDurationMs(text);
  if (ms === null || ms === 0)
    throw badArguments(
      `invalid argument "${text}" for "--${flag}" flag: ${ms === 0 ? "must be greater than 0" : durationError(text)}`,
    );
  return ms;
}

const NEGATABLE_FLAGS: ReadonlySet<string> = new Set(["--insecure-transport", "--interactive"]);

/** Supports Go's boolean syntax: `--x=true` becomes `--x`, and `--x=false` is dropped or becomes `--no-x`. */
function normalizeBooleans(argv: readonly string[]): string[] {
  const end = argv.indexOf("--");
  return argv.flatMap((argument, i) => {
    const match = end === -1 || i < end ? /^(--[a-z-]+)=(true|false)$/.exec(argument) : null;
    if (match === null) return [argument];
    if (match[2] === "true") return [match[1] as string];
    return NEGATABLE_FLAGS.has(match[1] as string) ? [`--no-${match[1]?.slice(2)}`] : [];
  });
}

function report(error: unknown, world: World): number {
  if (error instanceof CommandError) {
    if (error.message !== "") world.error(`Error: ${error.message}`);
    return error.exitCode;
  }
  if (error instanceof CommanderError) return reportUsage(error, world);
  if (error instanceof GrpcError) {
    world.error(`Error: ${error.code === StatusCode.DEADLINE_EXCEEDED ? "context deadline exceeded" : error.message}`);
    return ExitCode.ERROR;
  }
  if (error instanceof EndpointError) {
    world.error(`Error: ${error.message}`);
    return ExitCode.BAD_ARGUMENTS;
  }
  throw error;
}

/** Reports a commander error with the wording of Go's etcdctl. */
function reportUsage(error: CommanderError, world: World): number {
  const subject = /'(.*)'/s.exec(error.message)?.[1] ?? "";
  switch (error.code) {
    case "commander.helpDisplayed":
    case "commander.help":
      return ExitCode.SUCCESS;
    case "commander.unknownOption":
      world.error(`Error: unknown flag: ${subject}`);
      return ExitCode.ERROR;
    case "commander.unknownCommand":
      world.error(`Error: unknown command "${subject}" for "etcdctl"\nRun 'etcdctl --help' for usage.`);
      return ExitCode.ERROR;
    default:
      world.error(`Error: ${error.message.replace(/^error: /, "")}`);
      return ExitCode.ERROR;
  }
}
