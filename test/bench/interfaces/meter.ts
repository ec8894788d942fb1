/** Preloaded into a timed program. When that exits, this stores its CPU time and peak memory, named by its ID. */
const { readFileSync, writeFileSync } = process.getBuiltinModule("node:fs");

export interface Usage {
  /** Of all threads, without child processes. */
  readonly cpuSeconds: number;
  readonly peakBytes: number;
}

if (process.getBuiltinModule("node:worker_threads").isMainThread) {
  // Without a listener, the signal would end the program without the event `exit`.
  process.on("SIGINT", () => process.listenerCount("SIGINT") === 1 && process.exit(130));
  process.on("exit", () => {
    const { user, system } = process.cpuUsage();
    // `maxRSS` survives exec, so it would show the size of the benchmark that started the program.
    const kibibytes = Number(/^VmHWM:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1]);
    const usage: Usage = { cpuSeconds: (user + system) / 1e6, peakBytes: kibibytes * 1024 };
    writeFileSync(`${process.env["FAULTLINE_BENCH_USAGE"]}/${process.pid}`, JSON.stringify(usage));
  });
}
