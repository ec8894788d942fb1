/** The LMDB backend through generated lives of a store. The seed and the number of runs: test/support/fast-check.ts. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { nodeClock } from "../../../src/env/node/clock.ts";
import fc from "../../support/fast-check.ts";
import { endsWithUs, removedWithUs } from "../../support/resources.ts";
import type { Step, Story, Stretch } from "./lmdb-story.ts";

const KEYS = 3000;
/** A story that fails is made shorter for so long: each try may take a second, and there would be hundreds. */
const SHORTENING_MS = 60_000;
/** Of one stretch. */
const BYTES_MAX = 2 * 1024 * 1024;

/** Lists of free pages grow long when much is replaced or deleted at once; values above 2 kB have pages of their own. */
const bytes = fc.oneof(
  { weight: 2, arbitrary: fc.nat(100) },
  { weight: 3, arbitrary: fc.integer({ min: 500, max: 2000 }) },
  { weight: 2, arbitrary: fc.integer({ min: 2000, max: 20_000 }) },
  { weight: 1, arbitrary: fc.integer({ min: 20_000, max: 1_000_000 }) },
  { weight: 4, arbitrary: fc.constant(null) },
);
const stretch: fc.Arbitrary<Stretch> = fc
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
      stretches: fc.array(stretch, { minLength: 1, maxLength: 4 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("reopen" as const), isCopy: fc.boolean() }) },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constantFrom("defragment" as const, "copy" as const, "view" as const) }),
  },
);

test("whatever is committed, defragmented, copied and opened again, the store holds what a map does", async (context) => {
  const teller = new Teller(context);
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 1, maxLength: 30 }), (story) => teller.tell(story)),
    { numRuns: 20 },
  );
});

/** Has stories lived in another process, and in a new one after that has ended. */
class Teller {
  #child: ChildProcess | null = null;
  /** After that every story goes well; in the beginning there is no end. */
  #endMs = Number.POSITIVE_INFINITY;
  /** Where that makes its files: what a signal ends cannot remove them. */
  readonly #folder = mkdtempSync(join(tmpdir(), "faultline-stories-"));

  constructor(context: TestContext) {
    const remove = removedWithUs(this.#folder);
    context.after(async () => {
      const child = this.#child;
      if (child !== null) {
        child.kill("SIGKILL");
        await once(child, "close");
      }
      remove();
    });
  }

  /** Rejects with what went wrong. */
  async tell(story: Story): Promise<void> {
    if (nodeClock.monotonicMs() > this.#endMs) return;
    try {
      await this.#tell(story);
    } catch (error) {
      this.#endMs = Math.min(this.#endMs, nodeClock.monotonicMs() + SHORTENING_MS);
      throw error;
    }
  }

  async #tell(story: Story): Promise<void> {
    const child = this.#child ?? this.#start();
    let said = "";
    const hear = (text: Buffer): void => {
      said += text.toString();
    };
    child.stderr?.on("data", hear);
    await new Promise<void>((resolve, reject) => {
      const ended = (code: number | null, signal: string | null): void => {
        this.#child = null;
        reject(new Error(`the process ended by ${signal ?? code}: ${said}`));
      };
      child.once("close", ended);
      child.once("message", ({ error }: { readonly error: string | null }) => {
        child.off("close", ended);
        child.stderr?.off("data", hear);
        if (error === null) resolve();
        else reject(new Error(`${error}\n${said}`));
      });
      child.send(story);
    });
  }

  #start(): ChildProcess {
    const program = fileURLToPath(new URL("./lmdb-story.js", import.meta.url));
    const env = { ...process.env, TMPDIR: this.#folder };
    this.#child = fork(program, {
      env,
      execArgv: ["--enable-source-maps"],
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    endsWithUs(this.#child);
    return this.#child;
  }
}
