/** The entry point of the thread that searches for users' patterns. It answers each batch in turn. */
import { type MessagePort, parentPort } from "node:worker_threads";
import { Budgets } from "./budgets.ts";
import { type Batch, Searcher, type TimeLimit } from "./search.ts";

const port = parentPort as MessagePort;
const searcher = new Searcher();
const budgets = new Budgets({
  cpuMs() {
    const { user, system } = process.threadCpuUsage();
    return (user + system) / 1000;
  },
  idleMs: () => performance.eventLoopUtilization().idle,
});

port.on("message", ({ searches, spanMs }: Batch) => {
  const limit: TimeLimit = (id, lines, work) => budgets.spend(id, lines, spanMs, work);
  port.postMessage(searches.map((search) => searcher.search(search, limit)));
});
