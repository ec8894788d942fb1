import { Command, CommanderError } from "commander";
import { faultlineVersion } from "../harness/host/package.ts";
import { EXIT } from "../harness/model/exit.ts";
import { kindOfExitCode } from "../harness/model/outcome.ts";
import { exitCodeOf } from "./shared/exit.ts";
import { printable } from "./shared/printable.ts";

const COMMANDER_PREFIX = /^error: /;

interface CommandEntry {
  /** As help shows it: its name first. */
  readonly form: string;
  readonly about: string;
  load(): Promise<(program: Command, exit: (code: number) => void) => void>;
}

/**
 * In the order of the help text. Only the module of the command that is called is loaded: all of them take half a
 * second.
 */
const COMMANDS: readonly CommandEntry[] = [
  {
    form: "run [options] [plan]",
    about: "launch a cluster, load it, break it, check it and write a report",
    load: async () => (await import("./run/run.ts")).addRun,
  },
  {
    form: "suite [options] [suite]",
    about: "run plans on several targets for a night, and remember what they measured and broke",
    load: async () => (await import("./suite/suite.ts")).addSuite,
  },
  {
    form: "merge [options] <reports...>",
    about: "make one night of what several machines did of a suite",
    load: async () => (await import("./suite/merge.ts")).addMerge,
  },
  {
    form: "compare [options] [a] [b]",
    about: "check a build for regressions in CPU, latency, capacity and memory against a baseline",
    load: async () => (await import("./compare/compare.ts")).addCompare,
  },
  {
    form: "validate [options] <file>",
    about: "check a plan or a suite without starting anything, and list its metrics",
    load: async () => (await import("./validate.ts")).addValidate,
  },
  {
    form: "plans [options]",
    about: "list the plans that ship, each in one line",
    load: async () => (await import("./plans.ts")).addPlans,
  },
  {
    form: "kinds [options]",
    about: "list the targets, faults, workloads and checks that a plan can name",
    load: async () => (await import("./kinds.ts")).addKinds,
  },
  {
    form: "check [options] <path>",
    about: "judge a run's folder or a history.jsonl.gz again; the exit code is the verdict's",
    load: async () => (await import("./check.ts")).addCheck,
  },
  {
    form: "report <folder> [run]",
    about: "write the page of a run, of two side by side, or of all nights, from their files",
    load: async () => (await import("./report.ts")).addReport,
  },
  {
    form: "hunt [options]",
    about: "run drawn plans until the time is over; group what fails, and make the first of each kind small",
    load: async () => (await import("./hunt.ts")).addHunt,
  },
  {
    form: "shrink [options] <run>",
    about: "make the plan of a run that broke a promise as small as it can be while it still does",
    load: async () => (await import("./shrink.ts")).addShrink,
  },
  {
    form: "fixed [options] <plan>",
    about: "say whether a new build no longer breaks what an old one does",
    load: async () => (await import("./fixed.ts")).addFixed,
  },
  {
    form: "pack [options] <run>",
    about: "make one small file of a run: its plan, what broke, and the operations and log lines that matter",
    load: async () => (await import("./pack.ts")).addPack,
  },
  {
    form: "schema [options] <what>",
    about: "print the JSON schema of a file people write",
    load: async () => (await import("./schema.ts")).addSchema,
  },
  {
    form: "sim [options]",
    about: "run deterministic simulations of a cluster under faults, checking invariants and responses",
    load: async () => (await import("./sim/sim.ts")).addSim,
  },
  {
    form: "bench <what>",
    about: "measure what each read mode costs: bench read-modes",
    load: async () => (await import("./bench.ts")).addBench,
  },
  {
    form: "doctor [options]",
    about: "check this machine's requirements and optional tools; exits with 0 if the quickstart can run",
    load: async () => (await import("./doctor/doctor.ts")).addDoctor,
  },
  {
    form: "inspect [options] <data-dir>",
    about: "print the WAL records and snapshots in an etcd-ts data directory (read-only)",
    load: async () => (await import("./inspect/inspect.ts")).addInspect,
  },
  {
    form: "up [options]",
    about: "launch a cluster to play with; it stays until Ctrl-C",
    load: async () => (await import("./up/up.ts")).addUp,
  },
];

/** Runs one command and returns its exit code. However the command ends, the outputs that it was asked for say so. */
export async function runProgram(argv: readonly string[]): Promise<number> {
  let exitCode: number = EXIT.pass;
  const program = await programFor(argv, (code) => {
    exitCode = code;
  });
  const publish = await errorPublisher(program, argv);
  const onUncaught = (error: unknown): void => publish(EXIT.bug, bugText(error));
  process.once("uncaughtExceptionMonitor", onUncaught);
  try {
    await program.parseAsync(argv, { from: "user" });
    return exitCode;
  } catch (error) {
    // Commander has printed its own message; help and version are not errors.
    const isCommanders = error instanceof CommanderError;
    if (isCommanders && error.exitCode === 0) return EXIT.pass;
    const known = isCommanders ? EXIT.usage : exitCodeOf(error);
    const message = known === null ? bugText(error) : (error as Error).message;
    if (!isCommanders) console.error(printable(message));
    publish(known ?? EXIT.bug, isCommanders ? message.replace(COMMANDER_PREFIX, "") : message);
    return known ?? EXIT.bug;
  } finally {
    process.off("uncaughtExceptionMonitor", onUncaught);
  }
}

function bugText(error: unknown): string {
  return `faultline has a bug: ${error instanceof Error ? error.stack : String(error)}`;
}

/** Publishes an error through the output options of the called command; does nothing if it has none. */
async function errorPublisher(
  program: Command,
  argv: readonly string[],
): Promise<(exitCode: number, message: string) => void> {
  const hasOutputs = ({ options, commands }: Command): boolean =>
    options.some(({ long }) => long === "--junit") || commands.some(hasOutputs);
  const called = program.commands.find(hasOutputs);
  if (called === undefined) return () => undefined;
  const { outputOptionsIn, publishError } = await import("./shared/outputs.ts");
  return (exitCode, message) => publishError(called.name(), kindOfExitCode(exitCode), message, outputOptionsIn(argv));
}

/** The parser that one command line needs: of the commands that it does not call only their names. */
export async function programFor(argv: readonly string[], exit: (code: number) => void): Promise<Command> {
  const program = new Command("faultline")
    .description("Benchmarks and chaos-tests etcd-v3 stores: load, faults, proof, one report and one exit code.")
    .version(faultlineVersion())
    .configureOutput({
      outputError: (text, write) =>
        write(`faultline: ${printable(text.replace(COMMANDER_PREFIX, "").trim().replaceAll("\n", " "))}\n`),
    })
    .exitOverride();
  const called = argv.find((word) => !word.startsWith("-") && word !== "help");
  for (const { form, about, load } of COMMANDS) {
    if (form.split(" ")[0] !== called) program.command(form);
    else (await load())(program, exit);
    program.commands.at(-1)?.description(about);
  }
  return program;
}
