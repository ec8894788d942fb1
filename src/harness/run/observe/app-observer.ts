/** Collects the evidence about a run's applications: what they print, their keys, and their state after the load. */

import type { Prng } from "../../../base/prng.ts";
import { withTimeout } from "../../../base/with-timeout.ts";
import { Etcd } from "../../../client/app/etcd.ts";
import { WatchError } from "../../../client/watch.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { unfinished } from "../../checks/apps/exits.ts";
import { isSteppingDown } from "../../checks/apps/holders.ts";
import type { Applications } from "../../cluster/applications.ts";
import { clientOptionsOf } from "../../cluster/client.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { APP_LIMITS, AppRecorder, displayText } from "../../history/apps/recorder.ts";
import { type Listing, shortValue } from "../../history/apps/view.ts";
import type { AppRecord, Leads, View } from "../../model/app-checks.ts";
import type { App } from "../../model/apps.ts";
import { formatCount } from "../../model/format.ts";
import type { Plan } from "../../model/plan.ts";
import type { Journal } from "../journal.ts";

const POLL_MS = 100;
const VERIFY_TIMEOUT_MS = 60_000;

interface Observed {
  readonly plan: Pick<Plan, "apps">;
  readonly apps: Applications;
  readonly cluster: Cluster;
  readonly journal: Journal;
  readonly prng: Prng;
  readonly signal: AbortSignal;
}

/** Create it before the applications start, and call `close` however the run ends. */
export class AppObserver {
  readonly #context: Observed;
  readonly #recorders = new Map<string, AppRecorder>();
  /** It bypasses the proxies, so faults on links do not affect it. */
  readonly #etcd: Etcd;

  constructor(context: Observed) {
    const { plan, apps, cluster, journal, prng } = context;
    this.#context = context;
    const endpoints = cluster.members.map(({ directClientEndpoint }) => directClientEndpoint);
    this.#etcd = new Etcd(clientOptionsOf(endpoints, { tls: cluster.tls, user: cluster.logins?.operator, prng }));
    for (const app of plan.apps ?? []) {
      const recorder = new AppRecorder(app, journal.nowNs);
      this.#recorders.set(app.name, recorder);
      const prefix = app.keys ?? app.view?.prefix;
      if (prefix !== undefined) void this.#watchKeys(app, prefix, recorder);
    }
    apps.holderOf = (app) => this.#recorders.get(app)?.holder ?? null;
    apps.onEvent(({ app, ...event }) => {
      const recorder = this.#recorders.get(app);
      if (event.kind === "output") recorder?.output(event.instance, event.bytes);
      else recorder?.add(event);
    });
  }

  /**
   * After the load, with all faults healed: waits for one holder, compares the views, and runs `verify`. Resolves with
   * all records in order of time.
   */
  async finish(): Promise<readonly AppRecord[]> {
    const finishing = (this.#context.plan.apps ?? []).map(async (app) => {
      const recorder = this.#recorders.get(app.name) as AppRecorder;
      await Promise.all([
        app.finishWithin !== undefined && this.#awaitExits(app, app.finishWithin, recorder),
        app.leads && this.#awaitHolder(app.leads, recorder),
        app.view && this.#compare(app.view, recorder),
      ]);
      if (app.verify !== undefined && !this.#context.signal.aborted) await this.#verify(app, app.verify, recorder);
      if (app.leads !== undefined) await this.#awaitStepDown(app.leads, recorder);
      // The holder may have changed meanwhile.
      if (app.leads !== undefined && recorder.holder === null) await this.#awaitHolder(app.leads, recorder);
      recorder.end();
    });
    await Promise.all(finishing);
    return [...this.#recorders.values()].flatMap(({ records }) => records).sort((a, b) => a.atNs - b.atNs);
  }

  async close(): Promise<void> {
    await this.#etcd.close();
  }

  async #watchKeys(app: App, prefix: string, recorder: AppRecorder): Promise<void> {
    for (let fromRevision = 1; ; )
      try {
        for await (const { key, value, revision } of this.#etcd.watch({ prefix, fromRevision }))
          recorder.add({ kind: "key", key: displayText(key), value: value && displayText(value), revision });
        return;
      } catch (error) {
        if (!(error instanceof WatchError) || error.compactRevision <= fromRevision) {
          this.#context.journal.note(`stopped watching the keys of ${app.name}: ${(error as Error).message}`);
          return;
        }
        fromRevision = error.compactRevision;
      }
  }

  async #awaitExits(app: App, timeoutMs: number, recorder: AppRecorder): Promise<void> {
    const { journal, signal } = this.#context;
    const isOver = (): boolean => unfinished(app, recorder.records).length === 0;
    if (!isOver()) journal.note(`waiting up to ${timeoutMs / 1000} s for ${app.name} to exit`);
    await pollUntil(isOver, { clock: nodeClock, intervalMs: POLL_MS, timeoutMs, signal });
  }

  /** Waits until there is a holder, or there has been none for longer than the limit. */
  async #awaitHolder({ withinMs, outputDelayMs }: Leads, recorder: AppRecorder): Promise<void> {
    const { journal, signal } = this.#context;
    const healedNs = journal.events.findLast(({ kind }) => kind === "fault-healed")?.atNs ?? 0;
    const isOver = (): boolean =>
      recorder.holder !== null ||
      journal.nowNs() > Math.max(healedNs, recorder.lastHeldNs) + (withinMs + outputDelayMs + POLL_MS) * 1e6;
    await pollUntil(isOver, { clock: nodeClock, intervalMs: POLL_MS, signal });
  }

  /** While two instances lead, waits until that is over or has become a violation, for at most `leads.within`. */
  async #awaitStepDown(leads: Leads, { records }: AppRecorder): Promise<void> {
    const { journal, signal } = this.#context;
    const polling = { clock: nodeClock, intervalMs: POLL_MS, timeoutMs: leads.withinMs, signal };
    await pollUntil(() => !isSteppingDown(leads, records, journal.nowNs()), polling);
  }

  /**
   * The instances keep running and may keep writing, so a view need not equal the store at any one moment. A key is
   * right if it agrees with the store in any comparison.
   */
  async #compare({ prefix, withinMs }: View, recorder: AppRecorder): Promise<void> {
    const { journal, signal } = this.#context;
    const pending = new Map<string, readonly string[]>();
    const polling = { clock: nodeClock, intervalMs: POLL_MS, timeoutMs: withinMs, signal };
    try {
      const first = await this.#list(prefix);
      const startNs = journal.nowNs();
      let last = first;
      await pollUntil(async () => {
        last = await this.#list(prefix);
        for (const [instance, view] of recorder.views)
          pending.set(instance, view.differing(last, pending.get(instance)));
        return recorder.views.size > 0 && [...recorder.views.keys()].every((name) => pending.get(name)?.length === 0);
      }, polling);
      for (const [instance, view] of signal.aborted ? [] : recorder.views) {
        const keys = pending.get(instance) ?? [];
        const stale = keys.filter((key) => first.get(key)?.modRevision === last.get(key)?.modRevision);
        const reason = view.isIncomplete
          ? "printed output that exceeded the limits or could not be read, such as an object as a value"
          : !view.hasReported
            ? `printed no key under ${prefix} in a line that matches \`view\``
            : stale.length > 0 && view.startedNs > startNs
              ? "restarted during the comparison"
              : null;
        const counts = { keys: last.size, stale: stale.length, moving: keys.length - stale.length };
        if (reason !== null) recorder.add({ kind: "not-compared", instance, reason });
        else
          recorder.add({ kind: "compared", instance, startNs, ...counts, differences: view.differences(last, stale) });
      }
    } catch (error) {
      const reason = `could not be compared with the store: ${(error as Error).message}`;
      for (const instance of recorder.views.keys()) recorder.add({ kind: "not-compared", instance, reason });
    }
  }

  async #list(prefix: string): Promise<Listing> {
    const { viewKeys } = APP_LIMITS;
    const entries = await this.#etcd.list(prefix, { limit: viewKeys + 1, signal: this.#context.signal });
    if (entries.length > viewKeys) throw new Error(`it has more than ${formatCount(viewKeys)} keys under ${prefix}`);
    return new Map(entries.map(({ key, value, modRevision }) => [key, { value: shortValue(value), modRevision }]));
  }

  async #verify({ name }: App, command: readonly string[], recorder: AppRecorder): Promise<void> {
    const { apps, journal, signal } = this.#context;
    const startNs = journal.nowNs();
    const stop = withTimeout(signal, VERIFY_TIMEOUT_MS);
    const { code, output } = await apps.run(name, command, stop).then(
      (exit) => {
        if (stop.aborted) return { code: null, output: signal.aborted ? "interrupted" : "timed out" };
        return exit.code === null ? { code: null, output: `terminated by ${exit.signal}` } : exit;
      },
      (error: Error) => ({ code: null, output: error.message }),
    );
    recorder.add({ kind: "verified", startNs, code, output: output.split("\n").map(displayText).join("\n") });
  }
}
