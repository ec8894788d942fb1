/** Notices that a child process or a thread has hung, by the time since its last sign of life. */

/** The timeout is counted in this many ticks. A host that is suspended or frozen loses only one of them. */
const TICKS = 20;

interface SilenceWatch {
  /** Starts the timeout anew. */
  heard(): void;
  end(): void;
}

/** Calls `onSilent` once, when nothing has been heard for `timeoutMs`. The caller must end the watch. */
export function watchSilence(timeoutMs: number, onSilent: () => void): SilenceWatch {
  let ticks = 0;
  const timer = setInterval(() => {
    if (++ticks <= TICKS) return;
    clearInterval(timer);
    onSilent();
  }, timeoutMs / TICKS);
  return {
    heard() {
      ticks = 0;
    },
    end: () => clearInterval(timer),
  };
}
