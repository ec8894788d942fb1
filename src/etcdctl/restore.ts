/** The `snapshot restore` command, with the flags of etcdutl. */
import { Command, Option } from "commander";
import type { Context } from "./context.ts";
import { badArguments, CommandError, ExitCode } from "./errors.ts";

/** Flags that are passed on as server flags: the new cluster's members and the data directory. */
const SERVER_OPTIONS: readonly Option[] = [
  new Option("--name <name>", "Human-readable name for this member (default: default)"),
  new Option("--data-dir <dir>", "Output data directory; must be missing or empty (default: NAME.etcd)"),
  new Option("--wal-dir <dir>", "Not supported: the WAL is always in --data-dir"),
  new Option("--initial-cluster <name=url,...>", "Initial cluster configuration (default: only this member)"),
  new Option("--initial-cluster-token <token>", "Initial cluster token (default: etcd-cluster)"),
  new Option("--initial-advertise-peer-urls <url,...>", "This member's peer URLs (default: http://localhost:2380)"),
];
/** etcdutl's bbolt flags, accepted for compatibility and ignored. */
const IGNORED_OPTIONS: readonly Option[] = [
  new Option("--initial-memory-map-size <bytes>", "Ignored; accepted for compatibility with etcdutl"),
  new Option("--timeout <duration>", "Ignored; accepted for compatibility with etcdutl"),
];

interface Options {
  readonly skipHashCheck: boolean;
  readonly bumpRevision: string;
  readonly markCompacted: boolean;
  readonly [serverOption: string]: unknown;
}

export function snapshotRestoreCommand(): Command {
  const command = new Command("restore")
    .description("Restores an etcd member snapshot to an etcd-ts data directory")
    .argument("[filename]")
    .option("--skip-hash-check", "Skip the SHA-256 check (required for a file copied from a data directory)")
    .option("--bump-revision <count>", "How much to increase the latest revision after restore", "0")
    .option("--mark-compacted", "Mark that revision as compacted (must be used together with --bump-revision)");
  for (const option of [...SERVER_OPTIONS, ...IGNORED_OPTIONS]) command.addOption(option);
  return command;
}

export async function snapshotRestore(context: Context, args: readonly string[], options: Options): Promise<void> {
  const [path] = args;
  if (path === undefined || args.length !== 1) throw badArguments("snapshot restore requires exactly one argument");
  const bumpRevision = Number(options.bumpRevision);
  if (!/^\d+$/.test(options.bumpRevision) || !Number.isSafeInteger(bumpRevision))
    throw badArguments(
      `invalid argument "${options.bumpRevision}" for "--bump-revision" flag: expected a non-negative integer`,
    );
  if (bumpRevision > 0 !== options.markCompacted)
    throw badArguments("--mark-compacted required if --bump-revision > 0, and not allowed otherwise");
  const flags = new Map<string, readonly string[]>();
  for (const option of SERVER_OPTIONS) {
    const value = options[option.attributeName()];
    if (typeof value === "string") flags.set(option.name(), [value]);
  }
  const { skipHashCheck } = options;
  const restoring = context.world.restoreBackup(path, { flags, skipHashCheck, bumpRevision });
  const { dataDir, revision } = await restoring.catch((error: Error) => {
    throw new CommandError(ExitCode.ERROR, error.message);
  });
  // The summary goes to stderr, where Go's etcdctl logs it.
  context.world.error(`restored ${path} in ${dataDir}: revision ${revision}`);
}
