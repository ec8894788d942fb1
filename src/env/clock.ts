/** The clock interface, implemented by Node's timers and by the simulator. */

/** Elections, leases and timeouts must use `monotonicMs`, which never goes backwards. */
export interface Clock {
  /** Fractional milliseconds since an arbitrary origin. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch, for display and for IDs. May jump. */
  wallMs(): number;
  /**
   * Runs `action` once, after at least `delayMs` of monotonic time, which may be negative if the action is overdue. The
   * caller must cancel a timer it no longer needs.
   */
  after(delayMs: number, action: () => void): Timer;
  /** The event loop that the timers belong to. Default: Node's. */
  readonly turns?: Turns;
}

/** Schedules steps by turns of the event loop instead of by time. */
export interface Turns {
  /** Calls `step(argument)` after the current callback, before any I/O or timer. The argument saves a closure. */
  atEnd<Argument>(step: (argument: Argument) => void, argument: Argument): void;
  /** Calls `step` after pending I/O. */
  next(step: () => void): void;
}

export interface Timer {
  cancel(): void;
}
