/** The `check perf` and `check datascale` commands. Both delete the keys that they wrote, however they end. */
import { Command, Option } from "commander";
import { prefixEnd } from "../base/bytes.ts";
import { shellWord } from "../base/shell-word.ts";
import type { EtcdClient } from "../client/client.ts";
import { parseEndpoint } from "../client/endpoints.ts";
import { errorLines, type Load, type LoadResult, perfVerdict, runLoad } from "./check-load.ts";
import type { AddCommand } from "./command.ts";
import { type Context, FORMATS } from "./context.ts";
import { badArguments, CommandError, ExitCode, errorText } from "./errors.ts";
import { goQuoted } from "./quote.ts";
import { bytesOf } from "./text.ts";

interface CheckOptions {
  readonly load: string;
  readonly prefix: string;
  readonly autoCompact: boolean;
  readonly autoDefrag: boolean;
}

/** etcdctl's workloads: `rate` is for `check perf`, in writes per second, and `keys` for `check datascale`. */
const WORKLOADS = [
  { names: ["s", "small"], clients: 50, rate: 150, keys: 10_000 },
  { names: ["m", "medium"], clients: 200, rate: 1000, keys: 100_000 },
  { names: ["l", "large"], clients: 500, rate: 8000, keys: 1_000_000 },
  { names: ["xl", "xLarge"], clients: 1000, rate: 15_000, keys: 3_000_000 },
] as const;

const PERF_DURATION_MS = 60_000;
/** The least timeout for deleting the keys, compacting and defragmenting, which take longer than other requests. */
const CLEANUP_TIMEOUT_MS = 120_000;
const MEMORY_METRIC = "process_resident_memory_bytes";

export function checkGroup(add: AddCommand): Command {
  const group = new Command("check").description("Commands for checking properties of the etcd cluster");
  const sizes = WORKLOADS.flatMap(({ names }) => names);
  const command = (name: string, about: string): Command =>
    new Command(name)
      .description(about)
      .addOption(new Option("--load <size>", "The workload").choices(sizes).default("s"))
      .option("--prefix <prefix>", "The prefix to write under; it must have no keys", `/etcdctl-check-${name}/`)
      .option("--auto-compact", "Afterwards, compact the history of all keys")
      .option("--auto-defrag", "Afterwards, defragment every endpoint");
  add(group, command("perf", "Checks the write throughput and latency of the cluster, for 60 s"), perf, FORMATS);
  add(group, command("datascale", "Measures the memory that the first endpoint needs for data"), datascale, FORMATS);
  return group;
}

async function perf(context: Context, _args: readonly string[], options: CheckOptions): Promise<void> {
  const { clients, rate } = workloadOf(options);
  const check = await Check.begin(context, options);
  context.world.error(`Writing ${rate} keys/s from ${clients} clients for ${PERF_DURATION_MS / 1000} s`);
  const shape = { clients, keyBytes: 256, valueBytes: 1024 };
  const result = await check.write(shape, { rate, durationMs: PERF_DURATION_MS, isOver: () => false });
  const isClean = await check.end();
  const { passed, lines } = perfVerdict(result, rate);
  context.lines([...lines, passed && isClean ? "PASS" : "FAIL"]);
  if (!passed || !isClean) throw new CommandError(ExitCode.ERROR, "");
}

async function datascale(context: Context, _args: readonly string[], options: CheckOptions): Promise<void> {
  const { clients, keys } = workloadOf(options);
  const check = await Check.begin(context, options);
  const before = await residentBytes(context, "before");
  if (before === null) throw new CommandError(ExitCode.ERROR, "");
  const workload = `${keys} key-value pairs, 1024 bytes per key-value, ${clients} concurrent clients`;
  context.line(`Start data scale check for work load [${workload}].`);
  // One error decides the verdict, and against a cluster that is down the remaining writes would take hours.
  const isOver = (started: number, failed: number): boolean => started >= keys || failed > 0;
  const result = await check.write({ clients, keyBytes: 512, valueBytes: 512 }, { isOver });
  const after = await residentBytes(context, "after");
  const isClean = await check.end();
  context.lines(errorLines(result));
  if (after === null || !isClean || result.errors.size > 0) throw new CommandError(ExitCode.ERROR, "");
  context.line(`PASS: Approximate system memory used : ${((after - before) / 2 ** 20).toFixed(2)} MB.`);
}

function workloadOf({ load }: CheckOptions): (typeof WORKLOADS)[number] {
  const found = WORKLOADS.find(({ names }) => names.some((name) => name === load));
  if (found === undefined) throw new CommandError(ExitCode.BAD_FEATURE, `unknown load option ${load}`);
  return found;
}

/** The resident memory of the first endpoint's process. If it cannot be read, prints the cause and returns null. */
async function residentBytes(context: Context, when: "before" | "after"): Promise<number | null> {
  const { endpoints, tls, commandTimeoutMs } = context.flags;
  const endpoint = parseEndpoint(context.urlOf(endpoints[0] as string));
  try {
    const metrics = await context.world.readMetrics(endpoint, tls, commandTimeoutMs);
    const bytes = Number(new RegExp(`^${MEMORY_METRIC} (\\S+)`, "m").exec(metrics)?.[1]);
    if (bytes > 0) return bytes;
    context.line(`could not find: ${MEMORY_METRIC}`);
  } catch (error) {
    context.line(`fetch error: ${(error as Error).message}`);
  }
  context.line(`FAIL: Could not read ${MEMORY_METRIC} ${when} the put operations.`);
  return null;
}

/** The sizes of a load. `keyBytes` excludes the prefix. */
interface Shape {
  readonly clients: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
}

/** The owner of the keys under a prefix that was empty. */
class Check {
  readonly #context: Context;
  readonly #options: CheckOptions;
  readonly #client: EtcdClient;
  readonly #range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  #isInterrupted = false;

  private constructor(context: Context, options: CheckOptions) {
    const key = bytesOf(options.prefix);
    this.#context = context;
    this.#options = options;
    this.#client = context.client();
    this.#range = { key, rangeEnd: prefixEnd(key) };
  }

  /** Rejects if the prefix has keys, which `end` would delete. */
  static async begin(context: Context, options: CheckOptions): Promise<Check> {
    const { prefix } = options;
    if (prefix === "") throw badArguments("--prefix must not be empty: all keys under it are deleted at the end");
    const check = new Check(context, options);
    const { kvs } = await check.#client.kv.range({ ...check.#range, limit: 1, keysOnly: true });
    const advice = `Delete with 'etcdctl del --prefix ${shellWord(prefix)}' first`;
    if (kvs.length > 0)
      throw new CommandError(ExitCode.INVALID_INPUT, `prefix ${goQuoted(prefix)} has keys. ${advice}`);
    return check;
  }

  /** Writes random, distinct keys, each client over its own connections. An interrupt ends the load early. */
  async write({ clients, keyBytes, valueBytes }: Shape, load: Omit<Load, "clients">): Promise<LoadResult> {
    const { clock, prng } = this.#context.world;
    void this.#context.world.whenInterrupted().then(() => {
      this.#isInterrupted = true;
    });
    const prefix = this.#range.key;
    const value = new Uint8Array(valueBytes);
    const writers = Array.from({ length: clients }, () => {
      const { kv } = this.#context.client();
      return (index: number) => {
        const key = Buffer.concat([prefix], prefix.length + keyBytes);
        key.writeUInt32BE(prng.uint32(), prefix.length);
        key.writeUInt32BE(index, prefix.length + 4);
        return kv.put({ key, value });
      };
    });
    const isOver: Load["isOver"] = (started, failed) => this.#isInterrupted || load.isOver(started, failed);
    return runLoad(clock, { ...load, clients: writers, isOver });
  }

  /**
   * Deletes the keys, then compacts and defragments if asked to. If a step fails, prints why and returns false. Rejects
   * after an interrupt, since part of a load supports no verdict.
   */
  async end(): Promise<boolean> {
    const context = this.#context;
    const limit = { timeoutMs: Math.max(context.flags.commandTimeoutMs, CLEANUP_TIMEOUT_MS) };
    let step = "key deletion";
    let isClean = true;
    try {
      const revision = (await this.#client.kv.deleteRange(this.#range, limit)).header?.revision ?? 0;
      step = "compaction";
      if (this.#options.autoCompact && !this.#isInterrupted) {
        context.line(`Compacting with revision ${revision}`);
        await this.#client.kv.compact({ revision, physical: true }, limit);
        context.line(`Compacted with revision ${revision}`);
      }
      step = "defragmentation";
      for (const endpoint of this.#options.autoDefrag && !this.#isInterrupted ? context.flags.endpoints : []) {
        context.line(`Defragmenting ${goQuoted(endpoint)}`);
        await context.client([endpoint]).maintenance.defragment(limit);
        context.line(`Defragmented ${goQuoted(endpoint)}`);
      }
    } catch (error) {
      context.line(`FAIL: Cleanup failed during ${step}: ERROR(${errorText(error as Error)})`);
      isClean = false;
    }
    if (this.#isInterrupted) throw new CommandError(ExitCode.INTERRUPTED, "interrupted");
    return isClean;
  }
}
