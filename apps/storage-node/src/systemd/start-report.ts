import { type Runtime, repeat } from '@flotilla/runtime';
import type { WaitListener } from '../start-wait.ts';
import type { StorageNode } from '../storage-node.ts';
import type { Notify } from './notify-socket.ts';

const lookEveryMs = 200;
/** A node that serves but is not ready yet asks this often for three times as long. systemd would otherwise kill it while it copies data. */
const extendEveryMs = 10_000;

/** Tells systemd for whom a starting node waits, when the node is ready, and when it stops. */
export class StartReport {
  readonly #notify: Notify;
  readonly #runtime: Runtime;
  #waitsFor: (() => string) | undefined;
  #hasWarned = false;

  constructor(notify: Notify, runtime: Runtime) {
    this.#notify = notify;
    this.#runtime = runtime;
  }

  readonly onWait: WaitListener = (waitsFor) => {
    this.#waitsFor = waitsFor;
    return {
      [Symbol.dispose]: () => {
        this.#waitsFor = undefined;
      },
    };
  };

  /** Reports until the node is ready, as its `/readyz` says, or the signal aborts. A message that is not taken is sent again. Never rejects. */
  async follow(started: Promise<Pick<StorageNode, 'readiness'>>, signal: AbortSignal): Promise<void> {
    const { clock } = this.#runtime;
    let node: Pick<StorageNode, 'readiness'> | undefined;
    started.then(
      (running) => {
        node = running;
      },
      () => {},
    );
    let sent = { text: '', atMs: 0 };
    const pauseMs = (): number => (this.#hasWarned ? 5 * lookEveryMs : lookEveryMs);
    await repeat(this.#runtime, { pauseMs, signal }, async () => {
      const lines = this.#linesOf(node);
      const now = { text: lines.join(), atMs: clock.monotonicMs() };
      const isDue = now.text !== sent.text || now.atMs - sent.atMs >= extendEveryMs;
      if (isDue && (await this.#send(lines))) {
        if (lines[0] === 'READY=1') return 'done';
        sent = now;
      }
      return undefined;
    });
  }

  async stopping(): Promise<void> {
    await this.#send(['STOPPING=1', 'STATUS=stopping']);
  }

  #linesOf(node: Pick<StorageNode, 'readiness'> | undefined): string[] {
    const status = (text: string): string => `STATUS=${text.replaceAll('\n', ' ').slice(0, 500)}`;
    if (node === undefined)
      return [status(this.#waitsFor === undefined ? 'starting' : `waits for ${this.#waitsFor()}`)];
    const { isReady, reasons } = node.readiness();
    if (isReady) return ['READY=1', status('serving')];
    return [`EXTEND_TIMEOUT_USEC=${3 * extendEveryMs * 1_000}`, status(reasons.join('; '))];
  }

  async #send(lines: readonly string[]): Promise<boolean> {
    try {
      await this.#notify(lines);
      return true;
    } catch (error) {
      if (!this.#hasWarned)
        this.#runtime.logger.warn('NOTIFY_SOCKET takes no message', { reason: (error as Error).message });
      this.#hasWarned = true;
      return false;
    }
  }
}
