/** V8's CPU profiles (.cpuprofile): `Profiler.Profile` of the DevTools protocol, in JSON. */

import type { Profiler } from "node:inspector";
import { sum } from "../../../base/sum.ts";
import type { Frame, MergedProfile, Stack } from "../../model/profile.ts";

/** The most samples kept, which is 200 s at V8's rate. Beyond it, every other sample is dropped. */
export const V8_SAMPLES_MAX = 200_000;
/** A longer time between two samples is a pause, which viewers would charge to whichever function was running. */
const DELTA_MAX_MICROS = 1_000_000;
const IDLE = "(idle)";

interface CallNode {
  readonly id: number;
  readonly callFrame: Profiler.ProfileNode["callFrame"];
  readonly parent: CallNode | null;
  readonly children: Map<string, CallNode>;
}

/** The merged timeline has the added profiles back to back, without the time between them. */
export class V8Profile implements MergedProfile {
  /** The call tree, indexed by ID - 1. */
  readonly #nodes: CallNode[] = [];
  #samples: number[] = [];
  #deltas: number[] = [];
  /** One in this many samples is kept. */
  #stride = 1;
  #seen = 0;
  #skippedMicros = 0;

  get durationNs(): number {
    return sum(this.#deltas) * 1000;
  }

  add(bytes: Uint8Array): void {
    const { nodes, samples = [], timeDeltas = [] } = JSON.parse(new TextDecoder().decode(bytes)) as Profiler.Profile;
    const merged = this.#mergeTree(nodes);
    if (!samples.every((id) => merged.has(id))) throw new Error("a sample refers to no node");
    for (const [i, id] of samples.entries()) {
      const micros = timeDeltas[i] ?? 0;
      if (micros <= DELTA_MAX_MICROS) this.#skippedMicros += micros;
      if (++this.#seen % this.#stride !== 0) continue;
      this.#samples.push((merged.get(id) as CallNode).id);
      this.#deltas.push(this.#skippedMicros);
      this.#skippedMicros = 0;
    }
    while (this.#samples.length > V8_SAMPLES_MAX) this.#halve();
  }

  stacks(): readonly Stack[] {
    return [...this.#hits()].flatMap(([id, samples]) => {
      const frames: Frame[] = [];
      for (let node = this.#nodes[id - 1] as CallNode; node.parent !== null; node = node.parent) {
        const { functionName, url, lineNumber } = node.callFrame;
        frames.push({ name: functionName || "(anonymous)", file: url, line: lineNumber + 1 });
      }
      return frames.length === 0 || frames[0]?.name === IDLE ? [] : [{ frames, samples }];
    });
  }

  encode(): Uint8Array {
    const hits = this.#hits();
    const profile: Profiler.Profile = {
      nodes: this.#nodes.map(({ id, callFrame, children }) => ({
        id,
        callFrame,
        hitCount: hits.get(id) ?? 0,
        children: [...children.values()].map((child) => child.id),
      })),
      startTime: 0,
      endTime: this.durationNs / 1000,
      samples: this.#samples,
      timeDeltas: this.#deltas,
    };
    return new TextEncoder().encode(JSON.stringify(profile));
  }

  /** Returns the merged node of each of the profile's node IDs. V8 lists a node before its children. */
  #mergeTree(nodes: readonly Profiler.ProfileNode[]): ReadonlyMap<number, CallNode> {
    const parents = new Map<number, CallNode>();
    const merged = new Map<number, CallNode>();
    for (const { id, callFrame, children = [] } of nodes) {
      const parent = parents.get(id) ?? null;
      // Script IDs change with a restart, so they are not part of the key.
      const key = `${callFrame.functionName} ${callFrame.url} ${callFrame.lineNumber} ${callFrame.columnNumber}`;
      let node = parent === null ? this.#nodes[0] : parent.children.get(key);
      if (node === undefined) {
        node = { id: this.#nodes.length + 1, callFrame, parent, children: new Map() };
        this.#nodes.push(node);
        parent?.children.set(key, node);
      }
      merged.set(id, node);
      for (const child of children) parents.set(child, node);
    }
    return merged;
  }

  #halve(): void {
    const deltas = this.#deltas;
    if (deltas.length % 2 === 1) this.#skippedMicros += deltas.at(-1) as number;
    this.#samples = this.#samples.filter((_, i) => i % 2 === 1);
    this.#deltas = this.#samples.map((_, i) => (deltas[2 * i] as number) + (deltas[2 * i + 1] as number));
    this.#stride *= 2;
  }

  #hits(): ReadonlyMap<number, number> {
    const hits = new Map<number, number>();
    for (const id of this.#samples) hits.set(id, (hits.get(id) ?? 0) + 1);
    return hits;
  }
}
