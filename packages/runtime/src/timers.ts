/** A timer that has been armed; cancelling one that has fired, or twice, does nothing. */
export interface TimerHandle {
  cancel(): void;
  /** Says whether this timer alone keeps the process alive. Simulated timers have no process. */
  keepAlive?(isKept: boolean): void;
}

/** Arms timers and defers work. Everything that runs later in Flotilla runs through one of these. */
export interface Timers {
  /** Runs `callback` once, `delayMs` or more from now. */
  after(delayMs: number, callback: () => void): TimerHandle;
  /** Runs `callback` every `periodMs` until cancelled; late rounds are not made up for. */
  every(periodMs: number, callback: () => void): TimerHandle;
  /** Runs `callback` after what is running now and after I/O that is already waiting. Order among deferrals is kept. */
  defer(callback: () => void): void;
  /**
   * Runs `callback` after what is running now and after all promise continuations that follow from it. Unlike `defer` it costs no turn
   * of the event loop. Where the method is missing, `defer` stands in.
   */
  afterContinuations?(callback: () => void): void;
  /** Resolves after `delayMs`; rejects with the signal's reason when it aborts first. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void>;
}

/** Keeps the process alive until the returned timer is cancelled, also where other timers do not. */
export function keepProcessAlive(timers: Pick<Timers, 'every'>): TimerHandle {
  const timer = timers.every(2 ** 31 - 1, () => {});
  timer.keepAlive?.(true);
  return timer;
}

/** Runs `callback` as `Timers.afterContinuations` does, with any timers. */
export function afterContinuations(timers: Pick<Timers, 'afterContinuations' | 'defer'>, callback: () => void): void {
  if (timers.afterContinuations === undefined) timers.defer(callback);
  else timers.afterContinuations(callback);
}

/** Resolves in a later turn of the event loop, so that long work lets other work run. */
export function nextTurn(timers: Pick<Timers, 'defer'>): Promise<void> {
  return new Promise((resolve) => timers.defer(resolve));
}
