/** An unknown flag that is the value of an option suggests that option. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { programFor } from "../../../src/commands/program.ts";

test("a value is suggested with its option, but only where the command takes it", async (t) => {
  t.mock.method(process.stderr, "write", () => true);
  const suggestions = {
    "run short --seed 1 --docker": "--runtime docker",
    "run --kubernetes=true short": "--runtime kubernetes",
    "run --etcd@3.7.5": "--target etcd@3.7.5",
    "bench read-modes --kine": "--targets kine",
    "check history --jepsen": "--format jepsen",
    "run --seeed --docker": "--seed",
    "plans --docker": undefined,
  };
  for (const [line, meant] of Object.entries(suggestions)) {
    const argv = line.split(" ");
    const program = await programFor(argv, () => assert.fail(line));
    const { code, message } = await program.parseAsync(argv, { from: "user" }).catch((error) => error);
    assert.deepEqual([code, /Did you mean (.*)\?/.exec(message)?.[1]], ["commander.unknownOption", meant], line);
  }
});
