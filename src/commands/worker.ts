/** `faultline worker`: what each pod of a fan-out runs. It is not listed in the help. */
import { resolve } from "node:path";
import type { Command } from "commander";
import { HUNT_TASK } from "../harness/reproduce/hunt/fan-out.ts";
import { PROBE_TASK, RUN_TASK } from "../harness/suite/fan-out.ts";
import { PREPARE_TASK } from "../harness/worker/inputs.ts";
import { Worker } from "../harness/worker/worker.ts";
import { Interrupt } from "./shared/interrupt.ts";
import { SIM_TASK } from "./sim/parallel.ts";

export function addWorker(program: Command, exit: (code: number) => void): void {
  program
    .command("worker", { hidden: true })
    .argument("<folder>", "an empty folder for the coordinator's messages and for the runs")
    .action(async (folder: string) => {
      const worker = new Worker({
        folder: resolve(folder),
        tasks: [PREPARE_TASK, HUNT_TASK, RUN_TASK, PROBE_TASK, SIM_TASK],
        terminated: new Interrupt(() => undefined).signal,
        environment: process.env,
        write: (line) => process.stdout.write(`${line}\n`),
      });
      exit(await worker.run());
    });
}
