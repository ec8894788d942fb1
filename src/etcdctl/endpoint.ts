/** The `endpoint` commands: health, status and hashkv. */
import { Command } from "commander";
import { hex } from "../base/ids.ts";
import type { EtcdClient } from "../client/client.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import { AlarmType, HashKVResponse, ResponseHeader, StatusResponse } from "../proto/gen/etcdserverpb.ts";
import { nameOfValue } from "../proto/wire.ts";
import type { Context } from "./context.ts";
import { CommandError, ExitCode, errorText } from "./errors.ts";
import { fieldLines } from "./fields.ts";
import { goJson, goString } from "./json.ts";
import { goQuoted } from "./quote.ts";
import { printTable } from "./table.ts";
import { formatDuration, formatSize, parseInt64, parseInteger } from "./text.ts";

export interface EndpointOptions {
  readonly cluster: boolean;
}

export const clusterFlag: readonly [string, string] = ["--cluster", "use all endpoints from the cluster member list"];

export function endpointHealthCommand(): Command {
  return new Command("health").description("Checks the healthiness of endpoints specified in `--endpoints` flag");
}

export function endpointStatusCommand(): Command {
  return new Command("status").description("Prints out the status of endpoints specified in `--endpoints` flag");
}

export function endpointHashKvCommand(): Command {
  return new Command("hashkv")
    .description("Prints the KV history hash for each endpoint in --endpoints")
    .option("--rev <revision>", "maximum revision to hash (default: all revisions)", "0");
}

/**
 * The `--endpoints`, or with `--cluster` all client URLs that the members advertise. Rejects if there are none, since
 * a check of no endpoint must not succeed.
 */
export async function endpointsOf(context: Context, options: EndpointOptions): Promise<readonly string[]> {
  const endpoints = options.cluster
    ? (await context.client().cluster.memberList()).members.flatMap((member) => member.clientUrls)
    : context.flags.literalEndpoints;
  if (endpoints.length === 0) throw new CommandError(ExitCode.BAD_ARGUMENTS, "no endpoint given");
  return endpoints;
}

type Value = string | number | bigint | boolean;

/** What a command found at one endpoint, in each output format. */
interface Report {
  readonly json: string;
  /** The values of the simple and table formats, by column title. */
  readonly cells: Readonly<Record<string, Value>>;
  readonly header: ResponseHeader | null;
  /** The lines of the fields format that follow the header. */
  readonly fields: Readonly<Record<string, Value>>;
}

function printReports(context: Context, titles: readonly string[], reports: readonly Report[]): void {
  const { format } = context.flags;
  const rows = reports.map(({ cells }) => titles.map((title) => String(cells[title])));
  if (format === "json") context.line(`[${reports.map(({ json }) => json).join(",")}]`);
  else if (format === "table") printTable(context, titles, rows);
  else if (format === "simple") context.lines(rows.map((row) => row.join(", ")));
  else
    for (const { header, fields } of reports) {
      if (header !== null) context.lines(fieldLines(ResponseHeader, header, context.flags));
      context.lines([...Object.entries(fields).map(([name, value]) => `"${name}" : ${value}`), ""]);
    }
}

/** Asks each endpoint in turn, and prints the failures. `failure` is the last one's text, or null. */
async function collect(
  context: Context,
  options: EndpointOptions,
  what: string,
  ask: (client: EtcdClient, endpoint: string) => Promise<Report>,
): Promise<{ readonly reports: readonly Report[]; readonly failure: string | null }> {
  const reports: Report[] = [];
  let failure: string | null = null;
  for (const endpoint of await endpointsOf(context, options)) {
    try {
      reports.push(await ask(context.client([endpoint]), endpoint));
    } catch (error) {
      failure = errorText(error as Error);
      context.world.error(`Failed to get the ${what} of endpoint ${endpoint} (${failure})`);
    }
  }
  return { reports, failure };
}

interface Health {
  readonly endpoint: string;
  readonly took: string;
  /** Why the endpoint is unhealthy; null if it is healthy. */
  readonly error: string | null;
}

/** An endpoint is healthy if it reaches a quorum and the cluster has no alarm. */
export async function endpointHealth(
  context: Context,
  _args: readonly string[],
  options: EndpointOptions,
): Promise<void> {
  const results = await Promise.all((await endpointsOf(context, options)).map((endpoint) => probe(context, endpoint)));
  if (context.flags.format === "simple") for (const result of results) printHealth(context, result);
  else printReports(context, ["ENDPOINT", "HEALTH", "TOOK", "ERROR"], results.map(healthReport));
  if (results.some((result) => result.error !== null)) throw new CommandError(ExitCode.ERROR, "unhealthy cluster");
}

async function probe(context: Context, endpoint: string): Promise<Health> {
  const { clock } = context.world;
  const startMs = clock.monotonicMs();
  const took = (): string => formatDuration(clock.monotonicMs() - startMs);
  let client: EtcdClient;
  try {
    client = context.client([endpoint]);
    // The server checks permissions after it has confirmed the quorum, so a denial proves as much as a result.
    await client.kv.range({ key: "health" }).catch(ignore(StatusCode.PERMISSION_DENIED));
  } catch (error) {
    return { endpoint, took: took(), error: errorText(error as Error) };
  }
  return { endpoint, took: took(), error: await activeAlarms(client) };
}

/** Why the alarms make the endpoint unhealthy; null if they do not. */
async function activeAlarms(client: EtcdClient): Promise<string | null> {
  try {
    // A store without the Alarm RPC has no alarms.
    const response = await client.maintenance.alarm({}).catch(ignore(StatusCode.UNIMPLEMENTED));
    const names = (response?.alarms ?? []).map(({ alarm }) => `${nameOfValue(AlarmType, alarm) ?? "UNKNOWN"} `);
    return names.length === 0 ? null : `Active Alarm(s): ${names.join("")}`;
  } catch (error) {
    return `Unable to fetch the alarm list (${errorText(error as Error)})`;
  }
}

function ignore(code: number): (error: unknown) => null {
  return (error) => {
    if (error instanceof GrpcError && error.code === code) return null;
    throw error;
  };
}

function printHealth(context: Context, { endpoint, took, error }: Health): void {
  if (error === null) context.line(`${endpoint} is healthy: successfully committed proposal: took = ${took}`);
  else context.world.error(`${endpoint} is unhealthy: failed to commit proposal: ${error}`);
}

function healthReport({ endpoint, took, error }: Health): Report {
  const failure = error === null ? "" : `,"error":${goString(error)}`;
  return {
    json: `{"endpoint":${goString(endpoint)},"health":${error === null},"took":"${took}"${failure}}`,
    cells: { ENDPOINT: endpoint, HEALTH: error === null, TOOK: took, ERROR: error?.trimEnd() ?? "" },
    header: null,
    fields: { Endpoint: goQuoted(endpoint), Health: error === null, Took: took, Error: error ?? "" },
  };
}

const RAFT_COLUMNS = ["IS LEADER", "IS LEARNER", "RAFT TERM", "RAFT INDEX", "RAFT APPLIED INDEX", "ERRORS"];
const STORAGE_COLUMNS = ["STORAGE VERSION", "DB SIZE", "IN USE", "PERCENTAGE NOT IN USE", "QUOTA"];
const DOWNGRADE_COLUMNS = ["DOWNGRADE TARGET VERSION", "DOWNGRADE ENABLED"];
const STATUS_COLUMNS = ["ENDPOINT", "ID", "VERSION", ...STORAGE_COLUMNS, ...RAFT_COLUMNS, ...DOWNGRADE_COLUMNS];

export async function endpointStatus(
  context: Context,
  _args: readonly string[],
  options: EndpointOptions,
): Promise<void> {
  const { reports, failure } = await collect(context, options, "status", async ({ maintenance }, endpoint) =>
    statusReport(endpoint, await maintenance.status()),
  );
  printReports(context, STATUS_COLUMNS, reports);
  if (failure !== null) throw new CommandError(ExitCode.ERROR, "");
}

function statusReport(endpoint: string, status: StatusResponse): Report {
  const { header, dbSize, dbSizeInUse, downgradeInfo } = status;
  const member = header?.memberId ?? 0n;
  return {
    json: `{"Endpoint":${goString(endpoint)},"Status":${goJson(StatusResponse, status)}}`,
    cells: {
      ENDPOINT: endpoint,
      ID: hex(member),
      VERSION: status.version,
      "STORAGE VERSION": status.storageVersion,
      "DB SIZE": formatSize(dbSize),
      "IN USE": formatSize(dbSizeInUse),
      "PERCENTAGE NOT IN USE": `${dbSize === 0 ? 0 : 100 - Math.floor((dbSizeInUse * 100) / dbSize)}%`,
      QUOTA: formatSize(status.dbSizeQuota),
      "IS LEADER": status.leader === member,
      "IS LEARNER": status.isLearner,
      "RAFT TERM": status.raftTerm,
      "RAFT INDEX": status.raftIndex,
      "RAFT APPLIED INDEX": status.raftAppliedIndex,
      ERRORS: status.errors.join(", "),
      "DOWNGRADE TARGET VERSION": downgradeInfo?.targetVersion ?? "",
      "DOWNGRADE ENABLED": downgradeInfo?.enabled ?? false,
    },
    header,
    fields: {
      Version: goQuoted(status.version),
      StorageVersion: goQuoted(status.storageVersion),
      DBSize: dbSize,
      DBSizeInUse: dbSizeInUse,
      DBSizeQuota: status.dbSizeQuota,
      Leader: status.leader,
      IsLearner: status.isLearner,
      RaftIndex: status.raftIndex,
      RaftAppliedIndex: status.raftAppliedIndex,
      Errors: `[${status.errors.join(" ")}]`,
      Endpoint: goQuoted(endpoint),
      DowngradeTargetVersion: goQuoted(downgradeInfo?.targetVersion ?? ""),
      DowngradeEnabled: downgradeInfo?.enabled ?? false,
    },
  };
}

interface HashOptions extends EndpointOptions {
  readonly rev: string;
}

export async function endpointHashKv(context: Context, _args: readonly string[], options: HashOptions): Promise<void> {
  const parsed = parseInt64(options.rev, 10);
  if (typeof parsed === "string")
    throw new CommandError(ExitCode.ERROR, `invalid argument "${options.rev}" for "--rev" flag: ${parsed}`);
  const revision = parseInteger(String(parsed), "rev");
  const { reports, failure } = await collect(context, options, "hash", async ({ maintenance }, endpoint) => {
    const response = await maintenance.hashKv({ revision });
    const { header, hash, hashRevision } = response;
    return {
      json: `{"Endpoint":${goString(endpoint)},"HashKV":${goJson(HashKVResponse, response)}}`,
      cells: { ENDPOINT: endpoint, HASH: hash, "HASH REVISION": hashRevision },
      header,
      fields: { Endpoint: goQuoted(endpoint), Hash: hash, HashRevision: hashRevision },
    };
  });
  printReports(context, ["ENDPOINT", "HASH", "HASH REVISION"], reports);
  if (failure !== null) throw new CommandError(ExitCode.ERROR, failure);
}
