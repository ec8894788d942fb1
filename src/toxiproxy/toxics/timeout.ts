/** The `timeout` toxic. */
import type { Timer } from "../../env/clock.ts";
import {
  type Attributes,
  type Chunk,
  type Held,
  NOTHING_HELD,
  type Stage,
  type StagePort,
  type ToxicKind,
} from "./stage.ts";

/**
 * Drops all data, and closes the connection after `timeout` ms without data (0: never). Removing the toxic closes its
 * connections too, because a stream with missing bytes must not continue.
 */
export const TIMEOUT: ToxicKind = {
  type: "timeout",
  attributeNames: ["timeout"],
  closesOnRemoval: true,
  start: (port, attributes) => new TimeoutStage(port, attributes),
};

class TimeoutStage implements Stage {
  readonly full = false;
  readonly #port: StagePort;
  readonly #timeoutMs: number;
  #timer: Timer | null = null;

  constructor(port: StagePort, attributes: Attributes) {
    this.#port = port;
    this.#timeoutMs = attributes["timeout"] ?? 0;
    this.#restartTimer();
  }

  receive(_chunk: Chunk): void {
    this.#restartTimer();
  }

  end(): void {
    this.stop();
    this.#port.end();
  }

  stop(): Held {
    this.#timer?.cancel();
    this.#timer = null;
    return NOTHING_HELD;
  }

  #restartTimer(): void {
    if (this.#timeoutMs <= 0) return;
    this.#timer?.cancel();
    this.#timer = this.#port.clock.after(this.#timeoutMs, () => {
      this.#timer = null;
      this.#port.end();
    });
  }
}
