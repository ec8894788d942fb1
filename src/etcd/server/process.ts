/** What the process of one server is told -> a server, and what it says and leaves when that ends. */
import { TextError } from "../../base/text.ts";
import { nodeTrace } from "../../env/node/trace.ts";
import type { Trace } from "../../env/trace.ts";
import { CLUSTER_VERSION, SERVER_VERSION } from "../api/version.ts";
import { clearCopies, disksOf } from "../boot/data-directory.ts";
import { damageLine, EnvironmentError, messageOf, storageFailure } from "../boot/environment.ts";
import { keepCollectionsShort } from "../boot/gc-tuning.ts";
import { tellSystemd } from "../boot/systemd.ts";
import { type Config, type ConfigResult, parseConfig } from "../config/config.ts";
import { ConfigError } from "../config/flags.ts";
import { CONFIG_FILE_MAX_BYTES } from "../config/table.ts";
import { LostEntriesError } from "../raft/follower.ts";
import type { MutationHooks } from "../service/mutation-hooks.ts";
import { type RunningServer, startServer } from "./server.ts";
import { startFields } from "./start-line.ts";

const EXIT_USAGE = 64;
const EXIT_ENVIRONMENT = 69;
const EXIT_BUG = 70;
const SIGNAL_EXITS = { SIGINT: 130, SIGTERM: 143 } as const;

/** Does what the command line asks for: this process is the server's alone. `wraps`: for servers that are broken on purpose. */
export function serve(words: readonly string[], environment: NodeJS.ProcessEnv, wraps: MutationHooks = {}): void {
  start(parseConfig(words, environment), wraps);
}

function start(parsed: ConfigResult, wraps: MutationHooks): void {
  switch (parsed.kind) {
    case "help":
      process.stdout.write(parsed.text);
      return;
    case "version":
      process.stdout.write(
        `etcd Version: ${SERVER_VERSION}\nAPI Version: ${CLUSTER_VERSION}\nNode Version: ${process.version}\n`,
      );
      return;
    case "error":
      end(EXIT_USAGE, parsed.message);
      return;
    case "file":
      void readFile(parsed.path, parsed.others).then((result) => start(result, wraps));
      return;
    case "config": {
      const trace = openTrace(parsed.config);
      for (const warning of parsed.warnings) trace.warn(warning);
      process.on("uncaughtException", (error) => {
        if (error instanceof LostEntriesError)
          end(EXIT_ENVIRONMENT, damageLine(`the data in ${parsed.config.dataDir} cannot be used`, error));
        end(EXIT_BUG, `a bug: ${error.stack ?? error.message}`);
      });
      run(parsed.config, trace, wraps).catch((error: unknown) => {
        if (error instanceof EnvironmentError) end(EXIT_ENVIRONMENT, error.message);
        else if (error instanceof ConfigError) end(EXIT_USAGE, error.message);
        else end(EXIT_BUG, `a bug: ${error instanceof Error ? error.stack : String(error)}`);
      });
    }
  }
}

/** Few need what reads YAML. */
async function readFile(path: string, others: readonly string[]): Promise<ConfigResult> {
  const { parseConfigFile } = await import("../config/file.ts");
  const { readTextFile } = await import("../../env/node/text-files.ts");
  let text: string;
  try {
    text = await readTextFile(path, CONFIG_FILE_MAX_BYTES);
  } catch (error) {
    if (error instanceof TextError) return end(EXIT_USAGE, `--config-file ${error.message}`);
    return end(EXIT_ENVIRONMENT, `--config-file ${path}: ${messageOf(error)}`);
  }
  const result = parseConfigFile(text, path);
  if (result.kind !== "config" || others.length === 0) return result;
  return { ...result, warnings: [`${others.join(", ")} do not count beside ${path}`, ...result.warnings] };
}

function end(code: number, message: string): never {
  process.stderr.write(`etcd-ts: ${message}\n`);
  process.exit(code);
}

function openTrace({ logLevel, logOutputs, logRotation }: Config): Trace {
  try {
    return nodeTrace(logLevel === "panic" ? "fatal" : logLevel, logOutputs, logRotation);
  } catch (error) {
    return end(EXIT_ENVIRONMENT, `--log-outputs: ${messageOf(error)}`);
  }
}

async function run(config: Config, trace: Trace, wraps: MutationHooks): Promise<void> {
  keepCollectionsShort();
  const { dataDir } = config;
  trace.info("starting etcd-ts", startFields(config));
  let running: RunningServer | null = null;
  let stopping = false;
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      // The second time, or before there is anything to stop: at once. What was acknowledged is durable anyway.
      if (stopping || running === null) process.exit(SIGNAL_EXITS[signal]);
      stopping = true;
      trace.info("received signal; shutting down", { signal });
      void running.stop().then(() => process.exit(0));
    });
  }
  running = await startServer(config, trace, wraps, {
    failed: (error) => {
      const what = `the storage in ${dataDir} failed, and no promise can be kept`;
      const message = storageFailure(disksOf(config), what, error);
      // What this process has open goes with it: the next one finds all the room that there is.
      clearCopies(dataDir);
      end(EXIT_ENVIRONMENT, message);
    },
    refused: (reason) => end(EXIT_ENVIRONMENT, reason),
    removed: () => process.exit(0),
  });
  await running.serving;
  await tellSystemd(process.env["NOTIFY_SOCKET"], trace);
}
