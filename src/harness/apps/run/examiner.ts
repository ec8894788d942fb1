/** Owns what examines one application from outside: its probes, and the observer of its views. */
import type { Etcd } from "../../../client/app/etcd.ts";
import { verifyOf } from "../model/checks.ts";
import { awaitReady, probeUntil, runVerify } from "./commands.ts";
import type { AppContext } from "./context.ts";
import { awaitHolders } from "./holders.ts";
import { ViewObserver } from "./views.ts";

/** Call `close` however the run ends. */
export class Examiner {
  readonly views: ViewObserver | undefined;
  readonly #context: AppContext;
  readonly #closed = new AbortController();
  readonly #probesEnded = new AbortController();
  #probing: Promise<void> | undefined;

  /** `etcd` fails over among the members, and `members` has a client for each. */
  constructor(context: AppContext, etcd: Etcd, members: readonly Etcd[]) {
    const { app, signal } = context;
    this.#context = { ...context, signal: AbortSignal.any([signal, this.#closed.signal]) };
    this.views = app.view && new ViewObserver(this.#context, app.view, etcd, members);
  }

  /** Call once the instances have started. Rejects with `LaunchError` if one does not get ready. */
  async start(): Promise<void> {
    const { probe, ready } = this.#context.app;
    if (probe !== undefined) this.#probing = probeUntil(this.#context, probe, this.#probesEnded.signal);
    // An instance may need keys to get ready.
    this.views?.startWriting();
    if (ready !== undefined) await awaitReady(this.#context, ready);
  }

  async awaitHolders(): Promise<void> {
    const { leads } = this.#context.app;
    if (leads !== undefined) await awaitHolders(this.#context, leads);
  }

  async verify(): Promise<void> {
    const verify = verifyOf(this.#context.app);
    if (verify !== undefined && !this.#context.signal.aborted) await runVerify(this.#context, verify);
  }

  /** Resolves after a last probe of each instance. */
  async endProbes(): Promise<void> {
    this.#probesEnded.abort();
    await this.#probing;
  }

  /** Stops the writes, and kills the commands that are still running. */
  async close(): Promise<void> {
    this.#closed.abort();
    await this.#probing;
  }
}
