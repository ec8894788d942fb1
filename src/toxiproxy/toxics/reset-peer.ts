/** The `reset_peer` toxic. */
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
 * Drops all data, and closes the connection `timeout` ms after the first data or EOF; an idle connection stays open.
 * The close is a TCP reset if the toxic existed when the connection was opened. Once triggered, it cannot be cancelled.
 */
export const RESET_PEER: ToxicKind = {
  type: "reset_peer",
  attributeNames: ["timeout"],
  resetsConnection: true,
  start: (port, attributes) => new ResetPeerStage(port, attributes),
};

class ResetPeerStage implements Stage {
  readonly full = false;
  readonly #port: StagePort;
  readonly #timeoutMs: number;
  #timer: Timer | null = null;

  constructor(port: StagePort, attributes: Attributes) {
    this.#port = port;
    this.#timeoutMs = attributes["timeout"] ?? 0;
  }

  get isClosing(): boolean {
    return this.#timer !== null;
  }

  receive(_chunk: Chunk): void {
    this.end();
  }

  end(): void {
    this.#timer ??= this.#port.clock.after(Math.max(0, this.#timeoutMs), () => this.#port.end());
  }

  stop(): Held {
    this.#timer?.cancel();
    return NOTHING_HELD;
  }
}
