#!/usr/bin/env node
/**
 * The entry point of `faultline`, which alone ends its process. Checks the Node version before importing
 * anything, because an older Node may be unable to parse the rest.
 */
const NODE_MIN = 26;

if (Number.parseInt(process.versions.node, 10) < NODE_MIN) {
  console.error(`faultline requires Node ${NODE_MIN} or newer, but this is ${process.versions.node}`);
  process.exit(69);
}

const argv = process.argv.slice(2);
// The bundle has its own copy of these modules, so they must not depend on state or on the identity of a class.
const [{ uncaughtFailure }, { exitAfterOutput, exitNow, skipTeardownAtExit }] = await Promise.all([
  import("./commands/bug-text.ts"),
  import("./env/node/exit.ts"),
]);
skipTeardownAtExit();
let redact = (text: string): string => text;
const crash = (error: unknown): never => {
  const [exitCode, message] = uncaughtFailure(error, argv);
  return exitNow(exitCode, redact(message));
};
process.on("uncaughtException", crash);
process.on("unhandledRejection", (error) => {
  // Rethrown, so that it reaches uncaughtExceptionMonitor under any --unhandled-rejections mode.
  throw error;
});
// Keep running if the reader of the progress output goes away (`| head`, or a closed terminal).
process.stderr.on("error", () => undefined);

try {
  const { loadEntry } = await import("./bundle/harness.ts");
  const { loadRedact, runProgram } = loadEntry("command") as typeof import("./commands/program.ts");
  redact = await loadRedact();
  const exitCode = await runProgram(argv);
  // A reader that goes away now does not change the exit code.
  process.stdout.on("error", () => undefined);
  await exitAfterOutput(exitCode);
} catch (error) {
  crash(error);
}

export {};
