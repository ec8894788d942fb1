/** The flags that every command takes, from the command line or from ETCDCTL_ variables. */
import { Option } from "commander";
import { parseBoolean } from "../base/boolean.ts";
import { durationError, parseDurationMs } from "../base/duration.ts";
import type { CommandLine, FlagValue } from "./command-line.ts";
import { FORMATS, type Format, type GlobalFlags, type World } from "./context.ts";
import { DISCOVERY_OPTIONS, discoverEndpoints } from "./discovery.ts";
import { badArguments, CommandError, ExitCode } from "./errors.ts";
import { parseList } from "./list.ts";
import { credentials, LOGIN_OPTIONS } from "./login.ts";
import { parseCount } from "./text.ts";
import { TLS_OPTIONS, tlsFlags } from "./tls.ts";

const DEFAULT_ENDPOINT = "127.0.0.1:2379";

export const GLOBAL_OPTIONS: readonly Option[] = [
  new Option("--endpoints <list...>", `gRPC endpoints, separated by commas; repeatable (default: ${DEFAULT_ENDPOINT})`),
  ...DISCOVERY_OPTIONS,
  new Option("--command-timeout <duration>", "timeout for short running command").default("5s"),
  new Option("--dial-timeout <duration>", "dial timeout for client connections; 0s for none").default("2s"),
  new Option("--max-request-bytes <bytes>", "largest request to send; 0 for no limit").default("0"),
  new Option("--max-recv-bytes <bytes>", "largest response to accept; 0 for 2 GiB").default("0"),
  new Option("--hex", "print byte strings as hex encoded strings"),
  new Option("-w, --write-out <format>", "set the output format").choices(FORMATS).default("simple"),
  ...LOGIN_OPTIONS,
  ...TLS_OPTIONS,
  // These flags of etcdctl are ignored, because this client manages its own keepalives and has no debug log.
  new Option("--keepalive-time <duration>", "keepalive time for client connections").hideHelp(),
  new Option("--keepalive-timeout <duration>", "keepalive timeout for client connections").hideHelp(),
  new Option("--debug", "enable client-side debug logging").hideHelp(),
];

/**
 * Resolves the global flags. This may prompt for a password and query the DNS. `formats` are those that the command
 * supports. Rejects with CommandError.
 */
export async function globalFlags(line: CommandLine, world: World, formats: readonly Format[]): Promise<GlobalFlags> {
  const values = new Map(GLOBAL_OPTIONS.map((option) => [option.name(), flagValue(option, line, world.environment)]));
  const text = (name: string): string => String(values.get(name) ?? "");
  const isOn = (name: string): boolean => values.get(name) === true;
  const format = formats.find((candidate) => candidate === text("write-out"));
  if (format === undefined)
    throw new CommandError(ExitCode.BAD_FEATURE, `${text("write-out")} not supported as output format`);
  const commandTimeoutMs = duration(text("command-timeout"), "command-timeout");
  if (commandTimeoutMs === 0) throw invalid(text("command-timeout"), "command-timeout", "must be greater than 0");
  const dialTimeoutMs = duration(text("dial-timeout"), "dial-timeout") || Number.POSITIVE_INFINITY;
  const maxSendBytes = parseCount(text("max-request-bytes"), "max-request-bytes") || undefined;
  const maxReceiveBytes = parseCount(text("max-recv-bytes"), "max-recv-bytes") || undefined;
  const discovery = {
    domain: text("discovery-srv"),
    service: text("discovery-srv-name"),
    allowsHttp: isOn("insecure-discovery"),
  };
  const files = { cacert: text("cacert"), cert: text("cert"), key: text("key") };
  // DNS answers are not authenticated, so secure discovery verifies the servers against the domain that the user gave.
  const serverName = discovery.allowsHttp ? "" : discovery.domain;
  const skipVerify = isOn("insecure-skip-tls-verify");
  const tls = tlsFlags({ ...files, skipVerify, serverName }, isOn("insecure-transport"));
  const listed = (values.get("endpoints") as readonly string[] | undefined) ?? null;
  const literalEndpoints =
    discovery.domain === "" ? (listed ?? [DEFAULT_ENDPOINT]) : await discoverEndpoints(discovery, listed, world);
  const endpoints = literalEndpoints.map((endpoint) => endpoint.trim());
  const token = text("auth-jwt-token");
  const user = token === "" ? await credentials(text("user"), text("password"), "Password: ", world) : { token };
  const messageLimits = { maxSendBytes, maxReceiveBytes };
  const hex = isOn("hex");
  return { endpoints, literalEndpoints, tls, user, commandTimeoutMs, dialTimeoutMs, messageLimits, format, hex };
}

/** As in Go's etcdctl, an empty variable counts as unset, and giving both the flag and its variable is an error. */
function flagValue(option: Option, { given }: CommandLine, environment: World["environment"]): FlagValue | undefined {
  const variable = `ETCDCTL_${option.name().toUpperCase().replaceAll("-", "_")}`;
  const text = environment[variable];
  if (!text) return given.get(option) ?? option.defaultValue;
  if (!given.has(option) && option.variadic) return listOfVariable(variable, text, option);
  if (!given.has(option)) return option.required ? text : parseBoolean(text) === true;
  const conflict = `conflicting environment variable "${variable}" is shadowed by corresponding command-line flag`;
  throw new CommandError(ExitCode.ERROR, `${conflict} (either unset environment variable or disable flag)`);
}

/** Go's etcdctl ignores a variable with bad quoting, and so sends the command to its default endpoint instead. */
function listOfVariable(variable: string, text: string, option: Option): readonly string[] {
  try {
    return parseList(text, `--${option.name()}`);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw new CommandError(ExitCode.ERROR, `${variable}: ${error.message}`);
  }
}

function duration(text: string, flag: string): number {
  const ms = parseDurationMs(text);
  if (ms === null) throw invalid(text, flag, durationError(text));
  return ms;
}

function invalid(text: string, flag: string, why: string): CommandError {
  return badArguments(`invalid argument "${text}" for "--${flag}" flag: ${why}`);
}
