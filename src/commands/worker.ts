/** `faultline worker`: what each pod of a fan-out runs. It is not listed in the help. */

import { resolve } from "node:path";
import { HUNT_TASK } from "../harness/reproduce/hunt/fan-out.ts";
import { PROBE_TASK, RUN_TASK } from "../harness/suite/run/fan-out.ts";
import { PREPARE_TASK } from "../harness/worker/inputs.ts";
import { Worker } from "../harness/worker/worker.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { Interrupt } from "./shared/interrupt.ts";
import { argument } from "./shared/option.ts";
import { SIM_TASK } from "./sim/parallel.ts";

export const WORKER: Command = defineCommand({
  name: "worker",
  options: { folder: argument("<folder>", "an empty folder for the coordinator's messages and for the runs") },
  async run({ folder }) {
    const worker = new Worker({
      folder: resolve(folder),
      tasks: [PREPARE_TASK, HUNT_TASK, RUN_TASK, PROBE_TASK, SIM_TASK],
      terminated: new Interrupt(() => undefined).signal,
      environment: process.env,
      write: (line) => process.stdout.write(`${line}\n`),
    });
    return await worker.run();
  },
});
