/** Up to five members with --statefulset in one process, with the test in the role of Kubernetes. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { SILENT, type Trace } from "../../../src/env/trace.ts";
import { parseConfig } from "../../../src/etcd/config/config.ts";
import { type RunningServer, startServer } from "../../../src/etcd/server/server.ts";
import { eventually } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";

export const ORDINALS: readonly number[] = [0, 1, 2, 3, 4];
export const urlOf = (ordinal: number): string => `http://etcd-${ordinal}.peers.test:2380`;

interface Listed {
  readonly ID: string;
  readonly name?: string;
  readonly isLearner?: boolean;
}

export class Pods {
  replicas: number | null = 3;
  readonly log: string[] = [];
  readonly #folder = temporaryFolder();
  readonly #ports: readonly number[];
  readonly #running = new Map<number, RunningServer>();
  readonly #deleted = new Set<number>();
  #writes = 0;

  constructor(t: TestContext, ports: readonly number[]) {
    this.#ports = ports;
    t.after(() => {
      this.replicas = 0;
      return this.stop(...this.#running.keys());
    });
  }

  volume(ordinal: number): string {
    return join(this.#folder, String(ordinal));
  }

  /** Resolves once the pod has found its cluster. As the kubelet does, it starts a member again that exits. */
  async start(ordinal: number, flags: readonly string[] = ["--statefulset"]): Promise<void> {
    const local = (index: number): string => `http://127.0.0.1:${this.#ports[index]}`;
    const parsed = parseConfig(
      [
        `--name=etcd-${ordinal}`,
        `--data-dir=${this.volume(ordinal)}`,
        `--initial-advertise-peer-urls=${urlOf(ordinal)}`,
        `--listen-peer-urls=${local(ordinal)}`,
        `--listen-client-urls=${local(5 + ordinal)}`,
        `--advertise-client-urls=${local(5 + ordinal)}`,
        `--peer-dial-override=${ORDINALS.map((other) => `${urlOf(other)}=${local(other)}`)}`,
        "--heartbeat-interval=20",
        "--election-timeout=400",
        // The check makes each change wait 5 s for the previous one's connections.
        "--strict-reconfig-check=false",
        ...flags,
      ],
      {},
    );
    assert.ok(parsed.kind === "config");
    const note: Trace["info"] = (text, fields) => void this.log.push(`${ordinal}: ${text} ${JSON.stringify(fields)}`);
    const removed = (): void => void (this.#deleted.has(ordinal) || this.start(ordinal));
    const onExit = { refused: assert.fail, failed: assert.fail, removed };
    this.#deleted.delete(ordinal);
    const trace = { ...SILENT, info: note, warn: note, error: note };
    this.#running.set(ordinal, await startServer(parsed.config, trace, {}, onExit, async () => this.replicas));
  }

  async stop(...ordinals: number[]): Promise<void> {
    for (const ordinal of ordinals) this.#deleted.add(ordinal);
    await Promise.all(ordinals.map((ordinal) => this.#running.get(ordinal)?.stop()));
    for (const ordinal of ordinals) this.#running.delete(ordinal);
  }

  async #call<Response>(ordinal: number, path: string, request: object): Promise<Partial<Response>> {
    const options = { method: "POST", body: JSON.stringify(request), headers: { connection: "close" } };
    const response = await fetch(`http://127.0.0.1:${this.#ports[5 + ordinal]}/v3/${path}`, options).catch(() => null);
    return ((await response?.json()) ?? {}) as Partial<Response>;
  }

  until(condition: () => Promise<boolean> | boolean, what: string): Promise<void> {
    return eventually(condition, () => `${what}\n${this.log.slice(-60).join("\n")}`);
  }

  /** Waits for `count` voters, checks that each has every key, adds one, and returns their ids. */
  async settle(count: number): Promise<string[]> {
    const ordinals = ORDINALS.slice(0, count);
    let members: Listed[] = [];
    for (const ordinal of ordinals) {
      await this.until(async () => {
        const listed = await this.#call<{ members: Listed[] }>(ordinal, "cluster/member/list", { linearizable: true });
        members = (listed.members ?? []).sort((a, b) => String(a.name).localeCompare(String(b.name)));
        return (
          members.map(({ name, isLearner }) => isLearner ?? name).join() === ordinals.map((i) => `etcd-${i}`).join()
        );
      }, `pod ${ordinal} lists ${count} voters`);
      const all = await this.#call<{ header: object; count: string }>(ordinal, "kv/range", {
        key: "AA==",
        range_end: "AA==",
      });
      assert.deepEqual([all.header !== undefined, Number(all.count ?? 0)], [true, this.#writes]);
    }
    const put = await this.#call<{ header: object }>(0, "kv/put", { key: btoa(`k${this.#writes++}`) });
    assert.ok(put.header !== undefined, JSON.stringify(put));
    return members.map(({ ID }) => ID);
  }
}
