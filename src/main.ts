#!/usr/bin/env node
/**
 * The entry point of `faultline`, and its only caller of process.exit. Checks the Node version before importing
 * anything, because an older Node may be unable to parse the rest.
 */
const NODE_MIN: readonly [number, number] = [20, 19];

const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
if (major < NODE_MIN[0] || (major === NODE_MIN[0] && minor < NODE_MIN[1])) {
  console.error(`faultline requires Node ${NODE_MIN.join(".")} or newer, but this is ${process.versions.node}`);
  process.exit(69);
}

const { uncaughtFailure } = await import("./commands/bug-text.ts");
const crash = (error: unknown): never => {
  const [exitCode, message] = uncaughtFailure(error, process.argv.slice(2));
  console.error(message);
  process.exit(exitCode);
};
process.on("uncaughtException", crash);
process.on("unhandledRejection", (error) => {
  // Rethrown, so that it reaches uncaughtExceptionMonitor under any --unhandled-rejections mode.
  throw error;
});
// Keep running if the reader of the progress output goes away (`| head`, or a closed terminal).
process.stderr.on("error", () => undefined);

try {
  const { runProgram } = await import("./commands/program.ts");
  process.exit(await runProgram(process.argv.slice(2)));
} catch (error) {
  crash(error);
}

export {};
