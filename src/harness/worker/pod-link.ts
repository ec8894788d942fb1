/** The coordinator's connection to one pod: reads its records, notices missing ones, and delivers messages. */
import type { Clock, Timer } from "../../env/clock.ts";
import type { JobPoller, PodState, ShardJob } from "./job.ts";
import { HEARTBEAT_MS, type Message, messageFile, parseRecordLine, type WorkerRecord } from "./protocol.ts";

/** A pod without a record for this long is lost. Kubernetes itself never replaces a pod on an unreachable node. */
const SILENCE_TIMEOUT_MS = 3 * 60_000;
/** A pod that ends without a word is taken to be fully heard if its last record is no older than this. */
const IN_TOUCH_MS = 3 * HEARTBEAT_MS;
const OUTPUT_LINES_MAX = 5;
const OUTPUT_LINE_MAX_LENGTH = 300;

export class PodLink {
  /** The pod's last known state. */
  state: PodState;
  /** Why records of this pod may be missing. Null while all have been read. */
  loss: string | null = null;
  /** The first lines that were not records, such as an uncaught error. */
  readonly output: Set<string> = new Set();
  readonly #job: ShardJob;
  readonly #poller: JobPoller;
  readonly #clock: Clock;
  readonly #queue: WorkerRecord[] = [];
  #wake: () => void = () => undefined;
  readonly #closed = new AbortController();
  #silence: Timer | null = null;
  #heardMs = 0;
  #records = 0;
  #messages = 0;
  #delivering: Promise<string | null> = Promise.resolve(null);

  /** Starts to read the pod's log. The caller must call `close`. */
  constructor(state: PodState, job: ShardJob, poller: JobPoller, clock: Clock) {
    this.state = state;
    this.#job = job;
    this.#poller = poller;
    this.#clock = clock;
    this.#expectRecord();
    void this.#follow();
  }

  /** The next record, in order and exactly once. Null once the pod has ended and all its records have been taken. */
  async next(): Promise<WorkerRecord | null> {
    while (this.#queue.length === 0 && !this.#isOver)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    return this.#queue.shift() ?? null;
  }

  /** Delivers messages in order. Resolves with null if the message arrived or the pod has ended, or with the error. */
  send(message: Message): Promise<string | null> {
    const file = messageFile(this.#messages++);
    const deliver = (): Promise<void> =>
      this.#job.deliver(this.state.name, file, JSON.stringify(message), this.#closed.signal);
    this.#delivering = this.#delivering.then(() => this.#command(deliver));
    return this.#delivering;
  }

  /** Resolves with why the pod's image cannot be used, or with null. */
  checkImage(): Promise<string | null> {
    return this.#command(() => this.#job.checkImage(this.state.name, this.#closed.signal));
  }

  /** Reads the pod's state again. It stays as it is if the API server does not respond. */
  async refresh(): Promise<void> {
    const job = await this.#poller.fresh();
    if (job instanceof Error) return;
    this.state = job.pods.find(({ name }) => name === this.state.name) ?? { ...this.state, phase: "ended" };
  }

  close(): void {
    this.#silence?.cancel();
    this.#closed.abort();
    this.#wake();
  }

  get #isOver(): boolean {
    return this.#closed.signal.aborted;
  }

  /** Resolves with the error of a command in the pod, unless the pod has ended, which then is the cause. */
  async #command(command: () => Promise<void>): Promise<string | null> {
    const isUp = (): boolean => !this.#isOver && this.state.phase !== "ended";
    try {
      if (isUp()) await command();
      return null;
    } catch (error) {
      if (isUp()) await this.refresh();
      return isUp() ? (error as Error).message : null;
    }
  }

  async #follow(): Promise<void> {
    while (!this.#isOver) {
      const following = this.#job.followLog(this.state.name, (line) => this.#take(line), this.#closed.signal);
      const hasEnded = await following.then(
        () => true,
        () => false,
      );
      const silentMs = this.#clock.monotonicMs() - this.#heardMs;
      if (!this.#isOver) await this.refresh();
      if (!hasEnded || this.#isOver) continue;
      if (silentMs > IN_TOUCH_MS) this.loss ??= "the end of its log could not be read";
      this.state = { ...this.state, phase: "ended" };
      this.close();
    }
  }

  #take(line: string): void {
    const parsed = parseRecordLine(line);
    if (parsed === null && line.trim() !== "" && this.output.size < OUTPUT_LINES_MAX)
      this.output.add(line.slice(0, OUTPUT_LINE_MAX_LENGTH));
    if (parsed === null || parsed.number < this.#records || this.#isOver) return;
    if (parsed.number > this.#records) this.loss ??= `its log lacks ${parsed.number - this.#records} of its records`;
    this.#records = parsed.number + 1;
    this.#poller.activeMs = this.#clock.monotonicMs();
    this.#expectRecord();
    this.#queue.push(parsed.record);
    this.#wake();
  }

  #expectRecord(): void {
    this.#heardMs = this.#clock.monotonicMs();
    this.#silence?.cancel();
    this.#silence = this.#clock.after(SILENCE_TIMEOUT_MS, () => {
      this.loss ??= `it sent nothing for ${SILENCE_TIMEOUT_MS / 60_000} min, so its node may be down`;
      this.close();
    });
  }
}
