/**
 * The load pod's program, `load-pod-main FOLDER SECONDS`, which waits that long for its plan. It runs from the bundle,
 * because the plan's plugins get their code there.
 */

import { loadEntry } from "../../../bundle/harness.ts";
import { countBuffersApartFromHeap } from "../../../env/node/buffer-accounting.ts";
import { exitAfterOutput, exitNow } from "../../../env/node/exit.ts";

// As a container's first process, this one would ignore SIGTERM. Nothing can be saved once the pod is going away.
process.on("SIGTERM", () => exitNow(0));
const { serveLoadPod } = loadEntry("loadPod") as typeof import("./load-pod.ts");
countBuffersApartFromHeap();
const [folder = "", waitSeconds] = process.argv.slice(2);
await serveLoadPod(folder, Number(waitSeconds) * 1000);
await exitAfterOutput(0);
