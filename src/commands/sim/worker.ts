/** A worker thread that simulates or shrinks the seeds it receives, one at a time. */
import { parentPort } from "node:worker_threads";
import { mutantOf } from "../../mutants/catalogue.ts";
import { applyEdit, formatEdit } from "../../sim/edit.ts";
import type { Scenario, SeedResult } from "../../sim/model.ts";
import { scenarioOf } from "../../sim/scenario.ts";
import { shrink } from "../../sim/shrink.ts";
import { simulate } from "../../sim/simulation.ts";
import type { TraceSink } from "../../sim/world/world.ts";
import type { OneSeed, ShrunkSeed, SimWork, ThreadMessage, ThreadRequest } from "./work.ts";

/** The first unhandled rejection during the current scenario. It counts as a failure of the server. */
let unhandled: unknown = null;
process.on("unhandledRejection", (error) => {
  unhandled ??= error;
});

parentPort?.on("message", (request: ThreadRequest) => {
  work(request).then(
    (done) => send({ done }),
    // Thrown from a timer, the error ends the thread and reaches its parent, unlike a rejection.
    (error) =>
      setImmediate(() => {
        throw error;
      }),
  );
});

function send(message: ThreadMessage): void {
  parentPort?.postMessage(message);
}

async function work(request: ThreadRequest): Promise<OneSeed | ShrunkSeed | null> {
  const scenario = scenarioOf(request.seed);
  if (request.kind === "simulate") {
    const lines: string[] = [];
    const trace = request.isTraced ? (line: string) => void lines.push(line) : null;
    const result = await run(applyEdit(scenario, request.edit), request, trace);
    return { result, trace: lines.join("\n") };
  }
  const shrunk = await shrink(
    scenario,
    (candidate) => run(candidate, request, null),
    (runs, edit) => send({ progress: `${runs} runs, smallest so far: ${formatEdit(edit)}` }),
  );
  return shrunk && { schedule: formatEdit(shrunk.edit), runs: shrunk.runs, result: shrunk.result };
}

async function run(scenario: Scenario, { mutant }: SimWork, trace: TraceSink): Promise<SeedResult> {
  unhandled = null;
  const result = await simulate(scenario, (mutant === null ? null : mutantOf(mutant)) ?? {}, trace);
  // Node reports unhandled rejections only after the current macrotask.
  await new Promise((resolve) => setImmediate(resolve));
  return withUnhandled(result);
}

function withUnhandled(result: SeedResult): SeedResult {
  if (unhandled === null || result.failure !== null) return result;
  const text = `unhandled rejection: ${unhandled instanceof Error ? unhandled.stack : String(unhandled)}`;
  return { ...result, failure: { kind: "assertion", text, atUs: result.simulatedMs * 1000 } };
}
