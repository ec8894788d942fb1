/** The entry point of the thread that checks epochs. It answers each job in turn, and ends at the first error. */
import { on } from "node:events";
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { EpochChecker } from "./checker.ts";

const port = parentPort as MessagePort;
const checker = new EpochChecker(workerData);
for await (const [job] of on(port, "message")) port.postMessage(await checker.check(job));
