/** What is quoted from the output of a failed image build. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BuildOutput } from "../../../../../src/harness/runtimes/docker/images/build-output.ts";

const DOCKER = "Step 1/9 : RUN one\nError: harmless\n ---> 0123\nStep 2/9 : RUN two\n ---> Running in 4567\n";
const PODMAN = "STEP 1/9: RUN one\nError: harmless\n--> 0123\nSTEP 2/9: RUN two\n";
const LOG = "npm error A complete log of this run can be found in: /root/.npm/_logs/debug-0.log";

/** The builder passes standard error on in parts of any size, each in red. */
function causeOf(lines: readonly string[], steps: string = DOCKER): string {
  const output = new BuildOutput();
  output.add(steps);
  for (const [part] of `${lines.join("\n")}\n`.matchAll(/.{1,7}/gs)) output.add(`\x1b[91m${part}\x1b[0m`);
  output.add("Removing intermediate container 4567\n");
  return output.cause();
}

test("of npm's output the cause is quoted, without its fields, its help and its log", () => {
  const usage = ["npm error", "npm error Usage:", "npm error npm ci", LOG];
  assert.equal(
    causeOf([
      "npm warn old",
      "npm error code EUSAGE",
      "npm error",
      "npm error It needs",
      "npm error a lock.",
      ...usage,
    ]),
    "npm error It needs a lock.",
  );
  const fields = ["npm error code ECONNREFUSED", "npm error syscall connect", "npm error errno ECONNREFUSED"];
  for (const next of ["npm error     at ClientRequest.emit", LOG])
    assert.equal(causeOf([...fields, "npm error request failed", next]), "npm error request failed");
});

test("of a crash the error is quoted, and not the stack after it", () => {
  const frames = Array.from({ length: 9 }, (_, i) => `    at frame${i}`);
  assert.equal(causeOf(["main.js:1", "SyntaxError: bad token", ...frames, "Node.js v26"]), "SyntaxError: bad token");
  assert.equal(causeOf(["panic: no CPU", ...frames]), "panic: no CPU");
});

test("of any other output the last lines of the failed step are quoted, within a limit", () => {
  for (const steps of [DOCKER, PODMAN]) assert.equal(causeOf(["sh: npm: not found"], steps), "sh: npm: not found");
  assert.equal(causeOf(["1", "2", "", "3", "4", "5"]), "2 | 3 | 4 | 5");
  assert.equal(causeOf([]), "");
  assert.match(causeOf(["x".repeat(5000)]), /^x{600}\D{1,3}$/);
});
