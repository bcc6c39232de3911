import type { machinepb } from '@flotilla/protocol';
import { afterContinuations, type Timers } from '@flotilla/runtime';
import { limits } from '../limits.ts';

/** The instance that a request goes to, and the limits of its caller. */
export interface Destination {
  readonly machine: string;
  /** As the caller's definition has it, if the caller has one. */
  readonly groups: number | undefined;
  readonly id: string;
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number | undefined;
}

/** A command whose caller waits. */
export interface PendingCommand {
  readonly call: machinepb.Call;
  readonly resolve: (answer: machinepb.Answer) => void;
  readonly reject: (error: unknown) => void;
}

interface Batch {
  readonly destination: Destination;
  readonly commands: PendingCommand[];
  bytes: number;
}

/** Gathers the commands that a program makes together for one instance, with the same limits. They share a request, an entry of the log and a record. */
export class CommandBatches {
  readonly #timers: Timers;
  readonly #send: (destination: Destination, commands: readonly PendingCommand[]) => void;
  /** The latest batch of each id. */
  readonly #open = new Map<string, Batch>();
  #batches: Batch[] = [];

  constructor(timers: Timers, send: (destination: Destination, commands: readonly PendingCommand[]) => void) {
    this.#timers = timers;
    this.#send = send;
  }

  add(destination: Destination, call: machinepb.Call): Promise<machinepb.Answer> {
    let batch = this.#open.get(destination.id);
    if (batch === undefined || !takes(batch, destination, call)) {
      batch = { destination, commands: [], bytes: 0 };
      this.#open.set(destination.id, batch);
      if (this.#batches.push(batch) === 1) afterContinuations(this.#timers, () => this.#flush());
    }
    const { promise, reject, resolve } = Promise.withResolvers<machinepb.Answer>();
    batch.commands.push({ call, resolve, reject });
    batch.bytes += call.input.length;
    return promise;
  }

  #flush(): void {
    const batches = this.#batches;
    this.#batches = [];
    this.#open.clear();
    for (const { commands, destination } of batches) this.#send(destination, commands);
  }
}

function takes({ bytes, commands, destination: own }: Batch, other: Destination, call: machinepb.Call): boolean {
  const isSame = own.machine === other.machine && own.groups === other.groups;
  const hasRoom = commands.length < limits.maxBatchCommands && bytes + call.input.length <= limits.maxInputBytes;
  return isSame && hasRoom && own.signal === other.signal && own.timeoutMs === other.timeoutMs;
}
