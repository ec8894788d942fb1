/**
 * Property test of the LMDB backend with generated scenarios. For seed and run count, see test/support/fast-check.ts.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { nodeClock } from "../../../src/env/node/clock.ts";
import fc from "../../support/fast-check.ts";
import { killOnExit, temporaryFolder } from "../../support/resources.ts";
import type { KeyRun, Scenario, Step } from "./lmdb-scenario.ts";

const KEYS = 3000;
/** Time limit for shrinking a failing scenario: each attempt may take a second, and there would be hundreds. */
const SHRINK_TIMEOUT_MS = 60_000;
/** Maximum total size of one run of keys. */
const BYTES_MAX = 2 * 1024 * 1024;

/** Free lists grow long when much is replaced or deleted at once. Values above 2 kB use overflow pages. */
const bytes = fc.oneof(
  { weight: 2, arbitrary: fc.nat(100) },
  { weight: 3, arbitrary: fc.integer({ min: 500, max: 2000 }) },
  { weight: 2, arbitrary: fc.integer({ min: 2000, max: 20_000 }) },
  { weight: 1, arbitrary: fc.integer({ min: 20_000, max: 1_000_000 }) },
  { weight: 4, arbitrary: fc.constant(null) },
);
const keyRun: fc.Arbitrary<KeyRun> = fc
  .record({ from: fc.nat(KEYS - 1), count: fc.oneof(fc.integer({ min: 1, max: 5 }), fc.nat(KEYS)), bytes })
  .map(({ from, count, bytes }) => ({
    from,
    count: Math.min(count, KEYS - from, bytes === null ? KEYS : Math.ceil(BYTES_MAX / (bytes + 1))),
    bytes,
  }));
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("commit" as const),
      keyRuns: fc.array(keyRun, { minLength: 1, maxLength: 4 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("reopen" as const), isCopy: fc.boolean() }) },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constantFrom("defragment" as const, "copy" as const, "view" as const) }),
  },
);

test("the store matches the reference model across commits, defragmentation, copies and reopening", async (context) => {
  const runner = new ScenarioRunner(context);
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 30 }), (scenario) => runner.run(scenario)),
    { numRuns: 20 },
  );
});

/** Runs scenarios in a child process, and starts a new one after a crash. */
class ScenarioRunner {
  #child: ChildProcess | null = null;
  /** The deadline for shrinking, set at the first failure. After it, every scenario passes without running. */
  #endMs = Number.POSITIVE_INFINITY;
  /** The child's temporary directory. The parent removes it, because a crashed child cannot. */
  readonly #folder = temporaryFolder();

  constructor(context: TestContext) {
    context.after(async () => {
      const child = this.#child;
      if (child !== null) {
        child.kill("SIGKILL");
        await once(child, "close");
      }
      rmSync(this.#folder, { recursive: true });
    });
  }

  /** Rejects if the scenario fails or the child crashes. */
  async run(scenario: Scenario): Promise<void> {
    if (nodeClock.monotonicMs() > this.#endMs) return;
    try {
      await this.#tell(scenario);
    } catch (error) {
      this.#endMs = Math.min(this.#endMs, nodeClock.monotonicMs() + SHRINK_TIMEOUT_MS);
      throw error;
    }
  }

  async #tell(scenario: Scenario): Promise<void> {
    const child = this.#child ?? this.#start();
    let stderr = "";
    const collect = (text: Buffer): void => {
      stderr += text.toString();
    };
    child.stderr?.on("data", collect);
    await new Promise<void>((resolve, reject) => {
      const ended = (code: number | null, signal: string | null): void => {
        this.#child = null;
        reject(new Error(`the process ended by ${signal ?? code}: ${stderr}`));
      };
      child.once("close", ended);
      child.once("message", ({ error }: { readonly error: string | null }) => {
        child.off("close", ended);
        child.stderr?.off("data", collect);
        if (error === null) resolve();
        else reject(new Error(`${error}\n${stderr}`));
      });
      child.send(scenario);
    });
  }

  #start(): ChildProcess {
    const program = fileURLToPath(new URL("./lmdb-scenario.js", import.meta.url));
    const env = { ...process.env, TMPDIR: this.#folder };
    this.#child = fork(program, {
      env,
      execArgv: ["--enable-source-maps"],
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    killOnExit(this.#child);
    return this.#child;
  }
}
