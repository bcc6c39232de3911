import { existsSync } from 'node:fs';
import { Supervisor, startThread, type Thread } from '@flotilla/actor';
import { processClock, type Runtime, unreachable } from '@flotilla/runtime';
import type { BackendLocation } from '../../backend/coordination-backend.ts';
import type { RenewerEvent, RenewerMessage, ThreadEvent, ThreadStart } from './message.ts';
import type { Renewer } from './renewer.ts';

/** After this many threads in a row have ended before opening their backend, renewals stay in this thread. */
const mostFailures = 3;
/** The wait before the second thread; it doubles with each further one. */
const backoff = { backoffInitialMs: 100, backoffMaxMs: Infinity };

/**
 * A renewer on a thread that is there for as long as there are leases, and a while longer. While a thread is yet to open its backend
 * a stand-in renews in this one. A thread that ends is replaced, and told all that the former one was to do: deadlines are in shared
 * memory, so that nothing else is lost, and a lease that two renew for a moment is none the worse for it.
 */
export class ThreadRenewer implements Renewer {
  readonly clock = processClock;
  readonly #runtime: Runtime;
  readonly #onEvent: (event: RenewerEvent) => void;
  readonly #spawnInline: () => Renewer;
  /** The messages to replay to a new thread, by session. */
  readonly #kept = new Map<number, RenewerMessage>();
  /** Renewals that were asked for and are not confirmed, by request. */
  readonly #asked = new Map<number, RenewerMessage>();
  readonly #threads: Supervisor<Thread<RenewerMessage>>;
  /** Renews while no thread does. */
  #standIn: Renewer | undefined;

  /**
   * @param location Asked for each new thread, since a cluster's addresses change.
   * @param spawnInline Creates the renewer that is used while there is no thread.
   */
  constructor(
    location: () => BackendLocation,
    runtime: Runtime,
    onEvent: (event: RenewerEvent) => void,
    spawnInline: (onEvent: (event: RenewerEvent) => void) => Renewer,
  ) {
    this.#runtime = runtime;
    this.#onEvent = onEvent;
    this.#spawnInline = () => spawnInline((event) => onEvent(this.#heard(event)));
    this.#threads = new Supervisor({
      timers: runtime.timers,
      backoff,
      start: (whilePresent) =>
        this.#brief(
          startThread({
            entry: entryUrl(),
            name: 'lease-renewer',
            workerData: { location: location(), clientName: runtime.describeClient?.().name } satisfies ThreadStart,
            onMessage: whilePresent((event: ThreadEvent) => this.#take(event)),
            onEnd: whilePresent((cause) => this.#takeEnd(cause)),
          }),
        ),
      onRefused: (cause) => this.#takeEnd(cause),
    });
  }

  send(message: RenewerMessage): void {
    this.#note(message);
    const { child, failuresInARow, isStartDue } = this.#threads;
    if (child === undefined && !isStartDue && failuresInARow < mostFailures && this.#kept.size > 0) {
      this.#standIn?.send(message);
      this.#threads.start();
      return;
    }
    this.#tell(message);
  }

  #tell(message: RenewerMessage): void {
    this.#standIn?.send(message);
    const { child } = this.#threads;
    child?.post(message);
    // The thread keeps the process alive only while it keeps a lease, and none is started without one.
    child?.holdProcess(this.#kept.size > 0);
    if (child === undefined && this.#kept.size === 0) this.#threads.release();
  }

  #note(message: RenewerMessage): void {
    switch (message.type) {
      case 'keep':
        this.#kept.set(message.sessionId, message);
        return;
      case 'renew':
        this.#asked.set(message.requestId, message);
        return;
      case 'forget':
        this.#drop(message.sessionId);
        return;
      default:
        unreachable(message, 'message to the renewer of leases');
    }
  }

  #drop(sessionId: number): void {
    this.#kept.delete(sessionId);
    for (const [requestId, asked] of this.#asked) if (asked.sessionId === sessionId) this.#asked.delete(requestId);
  }

  /** Has a stand-in renew until a new thread is ready, and tells both everything. */
  #brief(thread: Thread<RenewerMessage>): Thread<RenewerMessage> {
    this.#standIn ??= this.#standInForAll();
    for (const message of this.#toDo()) thread.post(message);
    return thread;
  }

  #standInForAll(): Renewer {
    const standIn = this.#spawnInline();
    for (const message of this.#toDo()) standIn.send(message);
    return standIn;
  }

  #toDo(): readonly RenewerMessage[] {
    return [...this.#kept.values(), ...this.#asked.values()];
  }

  #take(event: ThreadEvent): void {
    if (event.type === 'ready') {
      this.#threads.noteHealthy();
      for (const sessionId of this.#kept.keys()) this.#standIn?.send({ type: 'forget', sessionId });
      this.#standIn = undefined;
      return;
    }
    if (event.type === 'resting') {
      this.#threads.release()?.holdProcess(false);
      // A lease that was handed over meanwhile has not reached the thread.
      if (this.#kept.size > 0) this.#threads.start();
      return;
    }
    this.#onEvent(this.#heard(event));
  }

  /** Records an event of the thread or of the stand-in. */
  #heard(event: RenewerEvent): RenewerEvent {
    if (event.type === 'renewed') for (const requestId of event.requestIds) this.#asked.delete(requestId);
    if (event.type === 'lost') {
      const { sessionId } = event;
      this.#drop(sessionId);
      this.#tell({ type: 'forget', sessionId });
    }
    return event;
  }

  #takeEnd(cause: unknown): void {
    if (this.#kept.size === 0) {
      void this.#threads.release()?.kill();
      return;
    }
    const { logger } = this.#runtime;
    this.#threads.fail();
    this.#standIn ??= this.#standInForAll();
    if (this.#threads.failuresInARow >= mostFailures) {
      logger.error('leases are renewed in this thread: no other could be started', { error: cause });
      return;
    }
    const waitMs = this.#threads.replace();
    logger.warn('the thread that renews leases ended, and is started again', { error: cause, waitMs });
  }
}

/** The thread's program: the one of this package, or where a bundler has put everything into one file, the one beside that. */
function entryUrl(): URL {
  const own = new URL('../../../dist/session/worker/entry.js', import.meta.url);
  // With a bare `import.meta.url`, the bundler of Next.js would take the path for a file that has to exist.
  const bundled = new URL('./flotilla-lease-thread.js', String(import.meta.url));
  return !existsSync(own) && existsSync(bundled) ? bundled : own;
}
