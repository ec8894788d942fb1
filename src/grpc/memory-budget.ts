/**
 * One limit on the memory that is queued for clients, over all streams and sockets of any number of servers.
 *
 * Above half of the limit, the budget is tight: producers that can wait do so (`whenRoom`), and stalled streams are
 * evicted to make room for them. So clients that read are slowed down rather than evicted. The other half is for
 * small reads, and for responses that cannot wait, such as those of writes. Above the limit, streams are evicted at
 * once, starting with the one that has stalled longest.
 *
 * The largest stream is not counted against the limit while its client reads, because a single response may be larger
 * than the whole budget.
 */
import { STALL_TIMEOUT_MS } from "../base/stall-timeout.ts";
import type { Clock, Timer } from "../env/clock.ts";
import { rateLimited } from "../env/rate-limited-trace.ts";
import type { Trace } from "../env/trace.ts";
import { type Ledger, MemoryAccount, type MemoryHolder } from "./memory-account.ts";

/** Time is counted in ticks, so that a pause of this process is not blamed on its clients. */
const TICK_MS = 250;
/** The longest wait for room. Clients that read a trickle never stall, and must not block the others for ever. */
const WAIT_MAX_MS = 10_000;
/** Eviction frees memory down to this share of the limit, so that the accounts are not sorted for every response. */
const LOW_WATER_SHARE = 7 / 8;
/** A connection or read that holds at most this share of the limit is not the cause of a tight budget. */
export const SMALL_SHARE: number = 1 / 256;
const WARNING_EVERY_MS = 1000;

export class MemoryBudget {
  readonly limitBytes: number;
  readonly #clock: Clock;
  readonly #trace: Pick<Trace, "warn">;
  readonly #ledger: Ledger = { buffers: new Map(), changed: (account, bytes) => this.#changed(account, bytes) };
  /** The accounts that hold anything, in the order in which they began to. */
  readonly #accounts = new Set<MemoryAccount>();
  /** The largest account. After it has shrunk, this may be out of date until the next tick. */
  #largest: MemoryAccount | null = null;
  #waiters = new Set<() => void>();
  /** The callbacks of `whenRoomFor`, with the bytes that each needs. */
  readonly #needs = new Map<() => void, number>();
  #waitedMs = 0;
  #heldBytes = 0;
  #evictions = 0;
  /** Runs while any account holds memory. */
  #timer: Timer | null = null;
  #isEnforcementDue = false;

  constructor(limitBytes: number, clock: Clock, trace: Trace) {
    this.limitBytes = limitBytes;
    this.#clock = clock;
    this.#trace = rateLimited(trace, clock, 1, WARNING_EVERY_MS);
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  get evictions(): number {
    return this.#evictions;
  }

  get isTight(): boolean {
    return this.#heldBytes > this.limitBytes / 2;
  }

  /** Whether `bytes` more fit into the first half of the budget, apart from the largest stream. */
  hasRoomFor(bytes: number): boolean {
    return this.#bytesWithoutLargest() + bytes <= this.limitBytes / 2;
  }

  /** Whether a producer that holds `bytes` may go on while the budget is tight. */
  isSmall(bytes: number): boolean {
    return bytes <= this.limitBytes * SMALL_SHARE;
  }

  /** Opens an account, which its holder must close. */
  open(holder: MemoryHolder): MemoryAccount {
    return new MemoryAccount(this.#ledger, holder);
  }

  /** Calls `wake` once, asynchronously: when the budget is not tight, or after at most 10 s. */
  whenRoom(wake: () => void): void {
    if (this.#waiters.has(wake)) return;
    this.#waiters.add(wake);
    this.#enforceSoon();
  }

  /**
   * Calls `wake` once, asynchronously, when a change makes `hasRoomFor(bytes)` true. Beside one large stream, that
   * happens while the budget is still tight. Another call with the same `wake` replaces its `bytes`.
   */
  whenRoomFor(bytes: number, wake: () => void): void {
    this.#needs.set(wake, bytes);
  }

  /** Call this after the servers have closed. */
  close(): void {
    this.#timer?.cancel();
  }

  #bytesWithoutLargest(): number {
    return this.#heldBytes - (this.#largest?.bytes ?? 0);
  }

  #changed(account: MemoryAccount, growthBytes: number): void {
    this.#heldBytes += growthBytes;
    if (account.bytes === 0) this.#accounts.delete(account);
    else this.#accounts.add(account);
    if (account.bytes > (this.#largest?.bytes ?? 0)) this.#largest = account;
    if (growthBytes > 0) this.#scheduleTick();
    if (this.#canWake() || this.#bytesWithoutLargest() > this.limitBytes) this.#enforceSoon();
  }

  #canWake(): boolean {
    for (const bytes of this.#needs.values()) if (this.hasRoomFor(bytes)) return true;
    return this.#waiters.size > 0 && !this.isTight;
  }

  #scheduleTick(): void {
    this.#timer ??= this.#clock.after(TICK_MS, () => {
      this.#timer = null;
      if (this.#waiters.size > 0) this.#waitedMs += TICK_MS;
      this.#enforce(TICK_MS);
      if (this.#accounts.size > 0) this.#scheduleTick();
    });
  }

  /** Accounts change in the middle of a send, where no stream may be ended. */
  #enforceSoon(): void {
    if (this.#isEnforcementDue) return;
    this.#isEnforcementDue = true;
    queueMicrotask(() => {
      this.#isEnforcementDue = false;
      this.#enforce(0);
    });
  }

  #enforce(elapsedMs: number): void {
    for (const account of this.#accounts) account.sample(elapsedMs);
    const lowWaterBytes = this.limitBytes * LOW_WATER_SHARE;
    const isStalled = (account: MemoryAccount): boolean => account.stalledMs >= STALL_TIMEOUT_MS;
    const mustMakeRoom = (account: MemoryAccount): boolean =>
      isStalled(account) && !account.holder.hasOwnStallTimeout?.();
    if (this.#waiters.size > 0) this.#evictWhile(() => this.isTight, mustMakeRoom);
    if (this.#heldBytes > this.limitBytes) this.#evictWhile(() => this.#heldBytes > lowWaterBytes, isStalled);
    this.#findLargest();
    if (this.#bytesWithoutLargest() > this.limitBytes) this.#evictReaders(lowWaterBytes);
    if (!this.isTight || this.#waitedMs >= WAIT_MAX_MS) this.#wakeWaiters();
    for (const [wake, bytes] of [...this.#needs]) {
      if (!this.hasRoomFor(bytes)) continue;
      this.#needs.delete(wake);
      wake();
    }
  }

  /**
   * Evicts streams until all but one fit into `targetBytes`. Of several that cannot fit, the oldest is spared. A
   * response shrinks as it is read, so if size decided, two clients that retry would evict each other for ever.
   */
  #evictReaders(targetBytes: number): void {
    const spared = [...this.#accounts].find(({ bytes }) => bytes > targetBytes) ?? this.#largest;
    this.#evictWhile(
      () => this.#heldBytes - (spared?.bytes ?? 0) > targetBytes,
      (account) => account !== spared,
    );
    this.#findLargest();
  }

  #findLargest(): void {
    let largest: MemoryAccount | null = null;
    for (const account of this.#accounts) if (largest === null || account.bytes > largest.bytes) largest = account;
    this.#largest = largest;
  }

  /** Evicts the longest stalled first. Among equals the largest goes first, which spares keepalives and probes. */
  #evictWhile(isNeeded: () => boolean, mayEvict: (account: MemoryAccount) => boolean): void {
    if (!isNeeded()) return;
    const candidates = [...this.#accounts]
      .filter(mayEvict)
      .map((account) => ({ account, bytes: account.proportionalBytes() }))
      .sort((a, b) => b.account.stalledMs - a.account.stalledMs || b.bytes - a.bytes);
    for (const { account } of candidates) {
      if (!isNeeded()) return;
      // Evicting one holder may have ended another.
      if (account.bytes > 0) this.#evict(account);
    }
  }

  #evict(account: MemoryAccount): void {
    const { holder, bytes, stalledMs } = account;
    this.#evictions++;
    this.#trace.warn("too much memory is queued for clients; ending a stream", {
      remote: holder.remote,
      "queued-bytes": bytes,
      "stalled-ms": stalledMs,
      "budget-bytes": this.limitBytes,
    });
    account.close();
    holder.evict();
  }

  #wakeWaiters(): void {
    const waiters = this.#waiters;
    this.#waiters = new Set();
    this.#waitedMs = 0;
    for (const wake of waiters) wake();
  }
}
