/** The manifests of docker/kubernetes in a namespace of their own, with a pod that keeps writing. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { pollUntil } from "../../../src/env/poll.ts";
import { image, kubectl } from "./kubectl.ts";
import type { WriterReport } from "./writer.ts";

const TIMEOUT_MS = 240_000;
const WRITER = "dist/test/system/kubernetes/writer.js";

export interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string };
  readonly spec: { readonly nodeName: string };
  readonly status: {
    readonly podIP: string;
    readonly conditions?: readonly { type: string; status: string; lastTransitionTime: string }[];
    readonly containerStatuses: readonly { restartCount: number; state: { running?: { startedAt: string } } }[];
  };
}

export function readySince({ status }: Pod): string | undefined {
  return status.conditions?.find((each) => each.type === "Ready" && each.status === "True")?.lastTransitionTime;
}

export class Deployment {
  readonly namespace: string;

  constructor(namespace: string) {
    this.namespace = namespace;
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return kubectl(["--namespace", this.namespace, ...args]);
  }

  /** Applies manifests with this checkout's images, and with CPU requests that fit on nodes that share one machine. */
  async apply(...files: readonly string[]): Promise<void> {
    const text = files
      .map((file) => readFileSync(file, "utf8"))
      .join("---\n")
      .replace(/image: ([\w-]+):\S+/g, (_, name: string) => `image: ${image(name)}`)
      .replace(/cpu: \S+/g, "cpu: 100m");
    await kubectl(["--namespace", this.namespace, "apply", "-f", "-"], text);
  }

  async until<T>(what: string, attempt: () => Promise<T | false | null | undefined>): Promise<T> {
    const result = await pollUntil(attempt, { clock: nodeClock, intervalMs: 2_000, timeoutMs: TIMEOUT_MS });
    if (result !== null) return result;
    const logs = await this.kubectl("logs", "--prefix", "--tail=15", "-l", "app.kubernetes.io/name=etcd-ts").catch(
      String,
    );
    return assert.fail(`timed out waiting for: ${what}\n${await this.kubectl("get", "pods", "-o", "wide")}${logs}`);
  }

  /** The members' pods, by ordinal. */
  async pods(): Promise<Pod[]> {
    return JSON.parse(await this.kubectl("get", "pods", "-l", "app.kubernetes.io/name=etcd-ts", "-o", "json")).items;
  }

  /** Waits until exactly `count` ready pods are the cluster's voters. Returns the member ids by ordinal. */
  settle(count: number): Promise<string[]> {
    return this.until(`${count} ready voters`, async () => {
      const pods = await this.pods();
      if (pods.length !== count || !pods.every(readySince)) return null;
      const url = `http://${pods[0]?.status.podIP}:2379/v3/cluster/member/list`;
      const response = await fetch(url, { method: "POST", body: '{"linearizable":true}' });
      const { members = [] } = (await response.json()) as {
        members?: { ID: string; name: string; isLearner?: true }[];
      };
      const ids = pods.flatMap(({ metadata }) =>
        members.filter((each) => each.name === metadata.name && !each.isLearner),
      );
      return members.length === count && ids.length === count && ids.map(({ ID }) => ID);
    });
  }

  /** Deletes a pod, and returns its successor once that is ready. */
  async replacePod(ordinal: number): Promise<Pod> {
    const before = (await this.pods())[ordinal] as Pod;
    await this.kubectl("delete", "pod", before.metadata.name);
    return this.until(`a successor of ${before.metadata.name}`, async () =>
      (await this.pods()).find(
        (pod) =>
          pod.metadata.name === before.metadata.name && pod.metadata.uid !== before.metadata.uid && readySince(pod),
      ),
    );
  }

  /** Starts the writer, and returns the function that fetches its reports. */
  async startWriter(): Promise<() => Promise<WriterReport>> {
    await this.kubectl("create", "configmap", "writer", `--from-file=${WRITER}`);
    const container = {
      name: "writer",
      image: image("etcd-ts"),
      command: ["node", `/app/${WRITER}`],
      resources: { requests: { cpu: "100m" } },
      volumeMounts: [{ name: "writer", mountPath: `/app/${WRITER}`, subPath: "writer.js" }],
      readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 },
    };
    const volumes = [{ name: "writer", configMap: { name: "writer" } }];
    const spec = { terminationGracePeriodSeconds: 0, containers: [container], volumes };
    await this.kubectl("run", "writer", `--image=${container.image}`, `--overrides=${JSON.stringify({ spec })}`);
    await this.kubectl("wait", "--for=condition=Ready", "pod/writer", `--timeout=${TIMEOUT_MS}ms`);
    const ip = await this.kubectl("get", "pod", "writer", "-o", "jsonpath={.status.podIP}");
    return async () => {
      const response = await fetch(`http://${ip}:8080`, { headers: { connection: "close" } });
      const text = await response.text();
      assert.ok(response.ok, text);
      return JSON.parse(text) as WriterReport;
    };
  }
}
