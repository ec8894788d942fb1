/** The watchers that a plan's `clients.watchersPerMember` adds, assigned to the members round-robin. */
import type { Prng } from "../../base/prng.ts";
import type { Login } from "../../client/login.ts";
import type { StreamNetwork } from "../../env/streams.ts";
import { type RecoveryFailure, WATCHERS } from "../model/account.ts";
import { sharesEvents } from "../model/history.ts";
import type { Plan } from "../model/plan.ts";
import { Accountant } from "./account/accountant.ts";
import type { Canceller } from "./cancel/canceller.ts";
import type { LoadMember } from "./kind.ts";
import { type WatchedKeys, Watcher, type WatcherOptions } from "./watch.ts";
import { WatchDecoder } from "./watch-decoder.ts";

/** Per member. Further watchers share them: 10,000 then need 100 streams on each, which HTTP/2 servers allow. */
export const WATCH_CONNECTIONS_MAX = 100;

interface WatchersOptions
  extends Pick<WatcherOptions, "clock" | "nowNs" | "keys" | "workload" | "recorder" | "fromRevision" | "profile"> {
  readonly members: readonly LoadMember[];
  readonly clients: Plan["clients"];
  readonly network: StreamNetwork;
  readonly canceller?: Canceller | undefined;
  readonly requiresLeader: boolean;
  /** Forked for each watcher's connection. */
  readonly linkPrng: Prng;
  /** Chooses the ranges of `watchedKeys`. */
  readonly prng: Prng;
  readonly loginOf: (watcher: number) => Login | undefined;
}

/** Starts the watchers. The caller must close them. */
export function startWatchers(options: WatchersOptions): Watcher[] {
  const { members, clients, network, linkPrng, prng, loginOf, canceller, ...common } = options;
  const { clock, nowNs, keys, recorder, profile } = common;
  const { deadlineMs } = clients;
  const accountant = new Accountant({
    account: recorder.account,
    workload: WATCHERS,
    members,
    clock,
    nowNs,
    deadlineMs,
  });
  const watched = Math.min(clients.watchedKeys ?? 0, keys.count);
  const randomKeys = (): WatchedKeys | null =>
    watched === 0 ? null : { first: prng.below(keys.count - watched + 1), count: watched };
  const count = clients.watchersPerMember * members.length;
  const decoder = sharesEvents(count) ? new WatchDecoder(keys.prefixBytes.length) : undefined;
  const watchers: Watcher[] = [];
  const plainCount = clients.plainWatcher === true ? members.length : 0;
  for (let watcher = 0; watcher < count; watcher++) {
    // The plain watchers do not count, so that the others are the same with and without them.
    const turn = watcher - plainCount;
    const isPlain = turn < 0;
    const connection = isPlain ? watcher : plainCount + (turn % (WATCH_CONNECTIONS_MAX * members.length));
    const settings: Partial<Plan["clients"]> = isPlain ? { watchPrevKv: false } : clients;
    const member = members[watcher % members.length] as LoadMember;
    const { address, scheme = "http" } = member;
    const own: WatcherOptions = {
      watcher,
      decoder,
      member,
      link: {
        network,
        address,
        scheme,
        clock,
        prng: linkPrng.fork(),
        login: loginOf(connection),
        accountant,
        canceller: isPlain ? undefined : canceller,
      },
      // On each member, every second watcher covers only half of the keys.
      range: isPlain ? "all" : (randomKeys() ?? (Math.floor(turn / members.length) % 2 === 0 ? "all" : "half")),
      start: settings.watchFrom ?? "next",
      prevKv: (settings.watchPrevKv ?? turn % 2 === 1) || profile === "kubernetes",
      progressEveryMs: settings.progressEveryMs ?? null,
      rewatchEveryMs: settings.rewatchEveryMs ?? null,
      // After a leading spread, V8 gives each object a hidden class of its own, which costs 2 µs for each response.
      ...common,
    };
    watchers.push(new Watcher(own, watchers[connection]));
  }
  return watchers;
}

/** Requests progress on each watcher that is owed a response and has had none since `sinceNs`, and lists them. */
export function requestOwedProgress(watchers: readonly Watcher[], sinceNs: number): readonly RecoveryFailure[] {
  return watchers.flatMap((watcher, i) => {
    if (!watcher.lacksProgress(sinceNs)) return [];
    watcher.requestProgress();
    const reason = `watcher ${i} had caught up, but none of its progress requests was answered`;
    return [{ shape: "watch-progress", member: watcher.member, reason }];
  });
}
