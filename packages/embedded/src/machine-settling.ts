import type { MachineWarning } from '@flotilla/coordination/program-machine';
import { Deadline, keepProcessAlive, type Runtime } from '@flotilla/runtime';
import type { LocalNode } from '@flotilla/server/local-node';

/** What is not stored by then stays in the journals. */
const settlingMs = 10_000;

const open = new Set<MachineSettling>();

function settleAll(): void {
  for (const settling of open) void settling.settle();
}

/** Has the machines of a directory store their states before it is closed, or before the program ends without closing it. The next run may have another version. */
export class MachineSettling {
  readonly #store: LocalNode['store'];
  readonly #runtime: Runtime;

  constructor(store: LocalNode['store'], runtime: Runtime) {
    this.#store = store;
    this.#runtime = runtime;
    if (open.size === 0) process.on('beforeExit', settleAll);
    open.add(this);
  }

  async settle(): Promise<void> {
    using deadline = new Deadline(this.#runtime, { timeoutMs: settlingMs });
    const settling = this.#store.settleMachines?.(deadline.signal);
    if (settling !== undefined) {
      const alive = keepProcessAlive(this.#runtime.timers);
      await settling;
      alive.cancel();
    }
    // The program may go on after all.
    deadline.end();
  }

  close(): void {
    if (open.delete(this) && open.size === 0) process.off('beforeExit', settleAll);
  }
}

/** A program need not have a logger. */
export function warnOfMachine({ code, message }: MachineWarning): void {
  process.emitWarning(message, { type: 'FlotillaWarning', code });
}
