/** Runs one case at one size in a child process, and verifies that it did its work. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { processUsage } from "../../../src/harness/host/pid.ts";
import { eventually } from "../../support/etcd-server.ts";
import { NO_DOWNLOADS } from "../../support/no-downloads.ts";
import { killOnExit } from "../../support/resources.ts";
import { type Call, type Case, entryOf, type Place } from "./case.ts";
import type { Usage } from "./meter.ts";

const METER = new URL("./meter.js", import.meta.url).href;
const TIMEOUT_MS = 180_000;
const QUOTED_MAX = 1500;

export interface Measurement extends Usage {
  /** The CPU time together with that of the program's child processes, and of the server that it talks to. */
  readonly totalSeconds: number;
}

/** `checkout` is the root of a built package. Rejects if the program did not do its work. */
export async function measure(checkout: string, one: Case, size: number, place: Place): Promise<Measurement> {
  const call = await one.prepare(place, size);
  const { exitCodes = [0], until, proof } = call;
  // The library is imported by its name, as in a project that has installed it.
  for (const folder of ["node_modules", ".usage"]) mkdirSync(place.path(folder));
  symlinkSync(checkout, place.path("node_modules/faultline"));
  const before = childrenSeconds();
  const child = spawn(process.execPath, ["--import", METER, ...commandLine(checkout, one, call, place)], {
    cwd: place.folder,
    env: {
      ...NO_DOWNLOADS,
      PATH: [join(process.execPath, ".."), process.env["PATH"]].join(delimiter),
      HOME: place.folder,
      FAULTLINE_BENCH_USAGE: place.path(".usage"),
    },
    timeout: TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
  killOnExit(child);
  const output = { stdout: "", stderr: "" };
  for (const stream of ["stdout", "stderr"] as const)
    child[stream].setEncoding("latin1").on("data", (text: string) => {
      output[stream] += text;
    });
  const closed = once(child, "close");
  // If the program ends without reading its input, its exit code says why.
  child.stdin.on("error", () => undefined).end(call.stdin);
  if (until !== undefined) {
    const isDone = until instanceof RegExp ? () => until.test(output.stdout + output.stderr) : until;
    await eventually(async () => (child.exitCode ?? child.signalCode) !== null || isDone(), `${until}`, TIMEOUT_MS);
    child.kill("SIGINT");
  }
  const [code, signal] = await closed;
  const totalSeconds = childrenSeconds() - before;
  const quoted = `${output.stderr.slice(-QUOTED_MAX)}${output.stdout.slice(-QUOTED_MAX)}`;
  if (!exitCodes.includes(code)) throw new Error(`ended with ${signal ?? `exit code ${code}`}:\n${quoted}`);
  if (!(proof instanceof RegExp ? proof.test(output.stdout + output.stderr) : await proof(output.stdout)))
    throw new Error(`did not meet ${proof}:\n${quoted}`);
  return { ...JSON.parse(readFileSync(place.path(`.usage/${child.pid}`), "utf8")), totalSeconds };
}

function commandLine(checkout: string, one: Case, { args, nodeArgs = [] }: Call, place: Place): string[] {
  const [program = "", ...words] = entryOf(one).split(" ");
  if (program === "library") return [...nodeArgs, place.write("program.mjs", args.join("\n"))];
  const { bin } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
  return [...nodeArgs, join(checkout, bin[program]), ...words, ...args.map(String)];
}

function childrenSeconds(): number {
  const { user, system } = process.cpuUsage();
  return processUsage(process.pid)!.cpuSeconds - (user + system) / 1e6;
}
