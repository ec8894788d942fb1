/** Plays scripted connections and calls of an application's instances to the real meters. Times are in seconds. */
import { CallMeter } from "../../../../src/harness/apps/metrics/call-meter.ts";
import { CallTallies } from "../../../../src/harness/apps/metrics/call-tallies.ts";
import type { AppIntervals } from "../../../../src/harness/apps/metrics/intervals.ts";
import type { MeasuredApp, MeasuredViews } from "../../../../src/harness/apps/metrics/summary.ts";
import { type App, instanceNames } from "../../../../src/harness/apps/model/app.ts";
import type { CallEnding, ConnectionObserver, EndCall } from "../../../../src/harness/apps/model/calls.ts";

export const ns = (seconds: number): number => Math.round(seconds * 1e9);

export class CallScript {
  readonly #app: App;
  readonly #tallies: CallTallies;
  readonly #meters: readonly CallMeter[];
  readonly #connections: ConnectionObserver[];
  readonly #steps: { readonly atNs: number; readonly action: () => void }[] = [];
  #nowNs = 0;

  /** Each instance begins with one gRPC connection. */
  constructor(app: App, intervalsSoFar: (nowNs: number) => AppIntervals = () => null as never, isOfTest = false) {
    this.#app = app;
    this.#tallies = new CallTallies(() => intervalsSoFar(this.#nowNs));
    this.#meters = instanceNames(app).map((name) => new CallMeter(name, () => this.#nowNs, this.#tallies, isOfTest));
    this.#connections = this.#meters.map((meter) => meter.connect("n1"));
    for (const connection of this.#connections) connection.reached("grpc");
  }

  at(seconds: number, action: (meter: CallMeter, connection: ConnectionObserver) => void, instance = 0): this {
    this.#steps.push({ atNs: ns(seconds), action: () => action(this.#meters[instance], this.#connections[instance]) });
    return this;
  }

  /** The instance's later calls use a new connection. */
  dial(seconds: number, state: "handshake" | "grpc" | "http", instance = 0): this {
    const connect = (meter: CallMeter): void => {
      this.#connections[instance] = meter.connect("n1");
      this.#connections[instance].reached(state);
    };
    return this.at(seconds, connect, instance);
  }

  /** With the ending null, the call is never answered. */
  call(
    start: number,
    length: number,
    ending: CallEnding | null = "answered",
    { instance = 0, timeoutMs = null, message = undefined, role = "call" } = {},
  ) {
    let end: EndCall;
    const begin = (_: CallMeter, connection: ConnectionObserver): void => {
      end = connection.beginCall(timeoutMs, role);
    };
    this.at(start, begin, instance);
    return ending === null ? this : this.at(start + length, () => end(ending, message));
  }

  /** Calls `add` with each time from `from` on, and before `to`. */
  every(step: number, from: number, to: number, add: (seconds: number) => void): this {
    for (let i = 0; ns(from + i * step) < ns(to); i++) add(from + i * step);
    return this;
  }

  play(untilSeconds: number, views?: MeasuredViews): MeasuredApp {
    for (const { atNs, action } of this.#steps.sort((a, b) => a.atNs - b.atNs)) {
      this.#nowNs = atNs;
      action();
    }
    this.#nowNs = ns(untilSeconds);
    for (const meter of this.#meters) meter.finish();
    return { app: this.#app, tallies: this.#tallies, meters: this.#meters, views };
  }
}
