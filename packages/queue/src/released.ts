// The old forms that programs still import from this package. See `test/compat/README.md`.
import type { InputOf, OutputOf, ValueSchema, Values } from '@flotilla/collection';
import type {
  Queue as ClearableQueue,
  FailedRange,
  Job,
  QueueCalls as PresentQueueCalls,
  QueueWorker,
  FailedJob as WholeFailedJob,
  WorkOptions,
} from './queue-calls.ts';

export type { WholeFailedJob };

/** All calls of a queue but `clear`. `Database.Queue` has all. */
export interface WholeQueue<Value = unknown, Input = Value> extends Omit<ClearableQueue<Value, Input>, 'clear'> {}

/** Makes a `WholeQueue`, with the types that its options say. */
export interface WholeQueueFactory {
  <Value = unknown>(name: string, options?: { readonly values?: Values<Value> }): WholeQueue<Value>;
  (name: string, options: { readonly values: 'text' }): WholeQueue<string>;
  (name: string, options: { readonly values: 'bytes' }): WholeQueue<Uint8Array>;
  <Schema extends ValueSchema>(
    name: string,
    options: { readonly values?: Values<OutputOf<Schema>>; readonly schema: Schema },
  ): WholeQueue<OutputOf<Schema>, InputOf<Schema>>;
  <Schema extends ValueSchema>(
    name: string,
    options: { readonly values: Schema },
  ): WholeQueue<OutputOf<Schema>, InputOf<Schema>>;
  <Value>(name: string, options: { readonly values: ValueSchema<Value> }): WholeQueue<Value>;
}

/** What a client does with queues that have no `clear`. */
export interface WholeQueueCalls extends Pick<PresentQueueCalls, 'queues' | 'closeQueues'> {
  readonly queue: WholeQueueFactory;
}

/** A job that has used up its attempts, with only the message of its error. */
export interface FailedJob<Value>
  extends Pick<WholeFailedJob<Value>, 'id' | 'value' | 'attempts' | 'error' | 'failedAt'> {}

/** The calls of a queue that programs may implement themselves. A database gives a `Database.Queue`. */
export interface Queue<Value = unknown, Input = Value>
  extends Pick<WholeQueue<Value, Input>, 'name' | 'add' | 'addMany' | 'counts' | 'retry' | 'remove'> {
  /** Starts a worker. A job is done when `handler` resolves. */
  work(handler: (job: Job<Value>) => unknown, options?: WorkOptions<Value>): QueueWorker;
  /** The jobs that have used up their attempts, in the order of their ids. */
  failed(range?: FailedRange): Promise<FailedJob<Value>[]>;
}

/** Makes a `Queue`, with the types that its options say. */
export interface QueueFactory {
  <Value = unknown>(name: string, options?: { readonly values?: Values<Value> }): Queue<Value>;
  (name: string, options: { readonly values: 'text' }): Queue<string>;
  (name: string, options: { readonly values: 'bytes' }): Queue<Uint8Array>;
  <Schema extends ValueSchema>(
    name: string,
    options: { readonly values?: Values<OutputOf<Schema>>; readonly schema: Schema },
  ): Queue<OutputOf<Schema>, InputOf<Schema>>;
  <Schema extends ValueSchema>(
    name: string,
    options: { readonly values: Schema },
  ): Queue<OutputOf<Schema>, InputOf<Schema>>;
  <Value>(name: string, options: { readonly values: ValueSchema<Value> }): Queue<Value>;
}

/** What a client does with queues, as far as programs may implement it. */
export interface QueueCalls extends Pick<WholeQueueCalls, 'queues' | 'closeQueues'> {
  readonly queue: QueueFactory;
}
