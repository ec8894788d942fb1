/** One member of Go etcd, whose device writes a cgroup can limit. Needs root. */
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { whyNoThrottle } from "../../../../src/harness/host/cgroup-io.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { TARGET_KINDS } from "../../../../src/harness/targets/catalogue.ts";
import { findProgram } from "../../../../src/harness/targets/resolve.ts";
import { whyUnavailable } from "../../../support/etcd-server.ts";
import { clientOf, LONG_TIMEOUT, temporaryDirectory } from "../../cluster/support.ts";

export const options = { timeout: 90_000, skip: whyNoThrottle() ?? whyUnavailable("etcd") ?? false };

export async function launch(t: TestContext): Promise<{ cluster: LaunchedCluster; put: () => Promise<unknown> }> {
  const context = { environment: process.env, log: () => undefined, signal: t.signal };
  const target = await findProgram({ kind: "etcd", source: { kind: "binary", binary: "etcd" } }, TARGET_KINDS, context);
  let cluster: LaunchedCluster | null = null;
  const directory = temporaryDirectory(t, () => cluster?.stop());
  const runDir = join(directory, "run-1");
  cluster = await launchCluster({ members: 1, runDir, target, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false });
  const { kv } = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  const put = () => kv.put({ key: Buffer.from("key"), value: Buffer.from("value") }, LONG_TIMEOUT);
  await put();
  return { cluster, put };
}
