/** Calls an application's callbacks, and listens to its abort signals, without letting one affect the others. */

/** An `AbortSignal`, typed so that it needs neither Node's nor the DOM's declarations. */
export interface Signal {
  readonly aborted: boolean;
  readonly reason?: unknown;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

/**
 * Runs `callback`. As with an `EventTarget`, an exception becomes an uncaught one afterwards, so it cannot unwind the
 * code that serves the other callbacks.
 */
export function isolated(callback: () => void): void {
  try {
    callback();
  } catch (error) {
    rethrowLater(error);
  }
}

export function rethrowLater(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}

const listeners = new WeakMap<Signal, { readonly actions: Set<() => void>; readonly fire: () => void }>();

/**
 * Runs `action` when `signal` aborts, unless the returned function was called. All actions share one listener, because
 * adding a listener searches all of the others, and applications pass one signal to many calls.
 */
export function onAbort(signal: Signal, action: () => void): () => void {
  let listener = listeners.get(signal);
  if (listener === undefined) {
    const actions = new Set<() => void>();
    const fire = (): void => {
      for (const each of [...actions]) each();
    };
    listener = { actions, fire };
    signal.addEventListener("abort", fire);
    listeners.set(signal, listener);
  }
  const { actions, fire } = listener;
  actions.add(action);
  return () => {
    if (!actions.delete(action) || actions.size > 0) return;
    signal.removeEventListener("abort", fire);
    listeners.delete(signal);
  };
}
