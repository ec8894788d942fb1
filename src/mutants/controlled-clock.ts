/** The clock of an etcd-ts member whose rate and wall time the harness controls (base/control-file.ts). */
import { CLOCK, type ClockSetting, decodeClock, skewAt } from "../base/control-file.ts";
import type { Clock, Timer } from "../env/clock.ts";

/** How soon timers follow a change of rate in a process that does not read the time. */
const POLL_MS = 20;

export interface ClockControl {
  /** The first `CLOCK.bytes` of the control file, as they are now. */
  read(): DataView;
  /** Tells the harness that this version of the setting is in use. */
  acknowledge(version: number): void;
  /** The host's CLOCK_MONOTONIC, in nanoseconds. */
  hostNs(): number;
}

interface Pending {
  readonly dueMs: number;
  readonly action: () => void;
  timer?: Timer;
}

/** Starts at the time of `real`, which must not be replaced by the result. */
export function controlledClock(real: Clock, control: ClockControl): Clock {
  const pending = new Set<Pending>();
  let version = 0;
  let setting: ClockSetting = { sinceNs: 0, skewNs: 0, drift: 0, jumpNs: 0 };
  let latestMs = Number.NEGATIVE_INFINITY;
  let poll: Timer | null = null;

  const current = (): ClockSetting => {
    const file = control.read();
    const newest = file.getUint32(CLOCK.version, true);
    if (newest === version) return setting;
    // The slot is read again, because the first read may have overlapped its write.
    [version, setting] = [newest, decodeClock(control.read(), newest)];
    control.acknowledge(version);
    for (const each of pending) wait(each, 0);
    return setting;
  };
  const skewedMs = (): number => {
    const nowNs = control.hostNs();
    return (nowNs + skewAt(current(), nowNs)) / 1e6;
  };
  const monotonicMs = (): number => {
    // A slower rate takes effect a moment after it began, so the clock may have to wait until it has caught up.
    latestMs = Math.max(latestMs, skewedMs() - originMs);
    return latestMs;
  };
  const wait = (one: Pending, delayMs: number): void => {
    one.timer?.cancel();
    one.timer = real.after(delayMs / (1 + setting.drift), () => {
      const leftMs = one.dueMs - monotonicMs();
      if (leftMs > 0) return wait(one, leftMs);
      cancel(one);
      one.action();
    });
  };
  const cancel = (one: Pending): void => {
    one.timer?.cancel();
    pending.delete(one);
  };
  const keepPolling = (): void => {
    current();
    poll = pending.size === 0 ? null : real.after(POLL_MS, keepPolling);
  };
  const originMs = skewedMs() - real.monotonicMs();

  return {
    monotonicMs,
    wallMs: () => real.wallMs() + current().jumpNs / 1e6,
    after(delayMs, action) {
      const one = { dueMs: monotonicMs() + delayMs, action };
      pending.add(one);
      wait(one, delayMs);
      if (poll === null) keepPolling();
      return { cancel: () => cancel(one) };
    },
  };
}
