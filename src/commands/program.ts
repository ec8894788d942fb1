/** The command table of the `faultline` program. Dispatches a command line and maps errors to exit codes. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { Command, CommanderError } from "commander";
import { openFilesText } from "../harness/host/open-files.ts";
import { faultlineVersion, PACKAGE_FOLDER } from "../harness/host/package.ts";
import { EXIT } from "../harness/model/exit.ts";
import { NEWEST_ETCD } from "../harness/model/newest-etcd.ts";
import { bugText, uncaughtFailure } from "./bug-text.ts";
import type { Command as DefinedCommand } from "./shared/command.ts";
import { HandedOver, OUTER_NETWORK_VARIABLE } from "./shared/handover.ts";
import { printable } from "./shared/printable.ts";
import { explainUnknownOptions } from "./shared/unknown-options.ts";

const COMMANDER_PREFIX = /^error: /;

interface CommandEntry {
  /** The usage line for the help text. Its first word is the command's name. */
  readonly usage: string;
  readonly description: string;
  /** Leaves the command out of the help, because users do not call it. */
  readonly hidden?: true;
  load(): Promise<DefinedCommand>;
}

/**
 * The commands by task, in help order. Only the invoked command's module is imported, because importing all of them
 * takes half a second.
 */
const COMMANDS: Readonly<Record<string, readonly CommandEntry[]>> = {
  "Test a store:": [
    {
      usage: "run [options] [plan]",
      description: "run a plan: launch a cluster, apply load and faults, check the responses and write a report",
      load: async () => (await import("./run/run.ts")).RUN,
    },
    {
      usage: "conformance [options]",
      description: "test which calls and guarantees of etcd a store supports, and whether it is safe for Kubernetes",
      load: async () => (await import("./conformance/conformance.ts")).CONFORMANCE,
    },
    {
      usage: "suite [options] [suite]",
      description: "run a suite of plans on several targets, and track failures and regressions over time",
      load: async () => (await import("./suite/suite.ts")).SUITE,
    },
    {
      usage: "merge [options] <reports...>",
      description: "merge the results of a sharded suite into one suite run",
      load: async () => (await import("./suite/merge.ts")).MERGE,
    },
    {
      usage: "fetch [options] <namespace>",
      description: "download the results that a run left in a Kubernetes cluster, and delete its namespace",
      load: async () => (await import("./run/fetch.ts")).FETCH,
    },
  ],
  "Measure performance:": [
    {
      usage: "bench <what>",
      description: "run a benchmark: capacity (the highest sustainable rate), read-modes, http or disk",
      load: async () => (await import("./bench/bench.ts")).BENCH,
    },
    {
      usage: "compare [options] [a] [b]",
      description: "check a build for regressions in CPU, latency, capacity and memory against a baseline",
      load: async () => (await import("./compare/compare.ts")).COMPARE,
    },
  ],
  "Find and reproduce bugs:": [
    {
      usage: "hunt [options]",
      description: "search for bugs with random plans, group the failures and shrink one plan per group",
      load: async () => (await import("./hunt.ts")).HUNT,
    },
    {
      usage: "shrink [options] [run]",
      description: "reduce the plan of a failed run to a minimal plan that still fails",
      load: async () => (await import("./shrink.ts")).SHRINK,
    },
    {
      usage: "fixed [options] <plan>",
      description: "verify a fix: check that a plan fails on the old build and passes on the new build",
      load: async () => (await import("./fixed.ts")).FIXED,
    },
    {
      usage: "bisect [options] <plan>",
      description: "find the release or commit that introduced or fixed a failure, or made a metric worse",
      load: async () => (await import("./bisect.ts")).BISECT,
    },
    {
      usage: "pack [options] [run]",
      description: "export a run as one small file for a bug report: plan, findings, relevant operations and logs",
      load: async () => (await import("./pack.ts")).PACK,
    },
  ],
  "Examine results:": [
    {
      usage: "check [options] <path>",
      description:
        "check a saved run again, or check a history recorded by faultline, Jepsen, Porcupine or etcd's tests",
      load: async () => (await import("./check.ts")).CHECK,
    },
    {
      usage: "report [folder] [run]",
      description: "generate the HTML report of a run, a comparison of two runs, or a suite's trend dashboard",
      load: async () => (await import("./report.ts")).REPORT,
    },
  ],
  "Write plans:": [
    {
      usage: "init [options] [file]",
      description: "write a starter plan with comments, or a plan that imitates the load of a running cluster",
      load: async () => (await import("./init.ts")).INIT,
    },
    {
      usage: "plans [options]",
      description: "list the built-in plans, grouped by purpose",
      load: async () => (await import("./plans.ts")).PLANS,
    },
    {
      usage: "kinds [options]",
      description: "list the targets, faults, workloads and checks that a plan can name",
      load: async () => (await import("./kinds.ts")).KINDS,
    },
    {
      usage: "validate [options] <file>",
      description: "validate a plan, a suite, a target file or a file of known failures, and list its metrics",
      load: async () => (await import("./validate.ts")).VALIDATE,
    },
    {
      usage: "schema [options] <what>",
      description: "print the JSON Schema of plan, suite or target files",
      load: async () => (await import("./schema.ts")).SCHEMA,
    },
  ],
  "Work with etcd-ts and this host:": [
    {
      usage: "up [options]",
      description: "launch a local cluster and keep it running until Ctrl-C",
      load: async () => (await import("./up/up.ts")).UP,
    },
    {
      usage: "sim [options]",
      description:
        "simulate an etcd-ts cluster under faults, deterministically, and check its invariants and responses",
      load: async () => (await import("./sim/sim.ts")).SIM,
    },
    {
      usage: "inspect [options] <data-dir>",
      description: "print the WAL records and snapshots in an etcd-ts data directory (read-only)",
      load: async () => (await import("./inspect/inspect.ts")).INSPECT,
    },
    {
      usage: "doctor [options]",
      description: "check that this host can run a plan (exit code 0), and which optional tools it has",
      load: async () => (await import("./doctor/doctor.ts")).DOCTOR,
    },
    {
      usage: "worker <folder>",
      description: "do one shard's work in a pod of `--runtime kubernetes --parallel N`",
      hidden: true,
      load: async () => (await import("./worker.ts")).WORKER,
    },
  ],
};

const EXAMPLES = `
Examples:
  # partition the leader under load, check the responses and write a report
  faultline run read-heavy
  # run the same plan against a release of Go etcd
  faultline run read-heavy --target etcd@${NEWEST_ETCD}
  # try random plans for ten minutes, and shrink the plans that fail
  faultline hunt --budget 10m`;

const EXIT_CODES = `
Exit codes:
  0              PASS
  1              FAIL: a crash, a liveness failure, a missed threshold, a
                 regression, or a call that the store does not support
  2              FAIL: a consistency violation or a wrong response
  3              INCONCLUSIVE: nothing failed, but evidence is missing
  64             the command line, the plan or another input file is invalid
  69             the environment failed, for example a cluster did not launch
  70             faultline itself has a bug
  129, 130, 143  interrupted by SIGHUP, SIGINT or SIGTERM`;

/** Says where the manual of this installation is. faultline's container image has none. */
function manualHelp(): string {
  const index = join(PACKAGE_FOLDER, "docs", "README.md");
  const elsewhere = "not installed here; see docs/README.md in faultline's package or repository";
  return `\nManual:\n  ${existsSync(index) ? printable(index) : elsewhere}`;
}

/** Returns the `redact` that knows this program's secrets, for main.ts, which is outside the bundle. */
export async function loadRedact(): Promise<(text: string) => string> {
  return (await import("../harness/secrets/known.ts")).redact;
}

/**
 * Runs one command and returns its exit code. Errors are also published to the requested outputs, such as `--junit`.
 */
export async function runProgram(argv: readonly string[]): Promise<number> {
  let exitCode: number = EXIT.pass;
  const program = await programFor(argv, (code) => {
    exitCode = code;
  });
  const publish = await errorPublisher(program, argv);
  const onUncaught = (error: unknown): void => publish(...uncaughtFailure(error, argv));
  process.once("uncaughtExceptionMonitor", onUncaught);
  try {
    const outerNetwork = process.env[OUTER_NETWORK_VARIABLE];
    if (outerNetwork !== undefined) (await import("./shared/private-network.ts")).takeOver(outerNetwork);
    await program.parseAsync(argv, { from: "user" });
    return exitCode;
  } catch (error) {
    if (error instanceof HandedOver) return error.exitCode;
    // Commander has already printed its own message. It also throws for --help and --version, which are not errors.
    const isCommanderError = error instanceof CommanderError;
    if (isCommanderError && error.exitCode === 0) return EXIT.pass;
    // Without a file descriptor, the imports below would fail too.
    if (openFilesText(error) !== null) {
      onUncaught(error);
      throw error;
    }
    const { exitCodeOf } = await import("./shared/exit.ts");
    const redact = await loadRedact();
    const known = isCommanderError ? EXIT.usage : exitCodeOf(error);
    const message = redact(known === null ? bugText(error, argv) : (error as Error).message);
    if (!isCommanderError) console.error(printable(message));
    publish(known ?? EXIT.bug, isCommanderError ? message.replace(COMMANDER_PREFIX, "") : message, error);
    return known ?? EXIT.bug;
  } finally {
    process.off("uncaughtExceptionMonitor", onUncaught);
  }
}

/**
 * Returns a function that publishes an error through the invoked command's output options, or a no-op if it has none.
 */
async function errorPublisher(
  program: Command,
  argv: readonly string[],
): Promise<(exitCode: number, message: string, error?: unknown) => void> {
  const hasOutputs = ({ options, commands }: Command): boolean =>
    options.some(({ long }) => long === "--junit") || commands.some(hasOutputs);
  const called = program.commands.find(hasOutputs);
  if (called === undefined) return () => undefined;
  const { outputOptionsIn, publishError } = await import("./shared/outputs.ts");
  const { kindOfExitCode } = await import("../harness/model/outcome.ts");
  return (exitCode, message, error) =>
    publishError(called.name(), kindOfExitCode(exitCode), message, outputOptionsIn(argv), error);
}

/**
 * Builds the parser for one command line. Commands other than the invoked one are registered only as stubs for the help
 * text.
 */
export async function programFor(argv: readonly string[], exit: (code: number) => void): Promise<Command> {
  const program = new Command("faultline")
    .description(
      "Benchmarking and chaos testing for etcd-v3 stores: load generation, fault injection and consistency checks.",
    )
    .version(faultlineVersion())
    .addHelpText("after", () => [EXAMPLES, EXIT_CODES, manualHelp()].join("\n"))
    .configureOutput({
      outputError: (text, write) =>
        write(`faultline: ${printable(text.replace(COMMANDER_PREFIX, "").trim().replaceAll("\n", " "))}\n`),
    })
    .exitOverride();
  const called = argv.find((word) => !word.startsWith("-") && word !== "help");
  for (const [heading, entries] of Object.entries(COMMANDS))
    for (const { usage, description, hidden = false, load } of entries) {
      if (usage.split(" ")[0] !== called) program.command(usage, { hidden });
      else (await load())(program, exit);
      program.commands.at(-1)?.description(description).helpGroup(heading);
    }
  explainUnknownOptions(program);
  return program.commandsGroup("Get help:").helpCommand(true);
}
