import type { OperationName } from './options.ts';

/** One run of load: concurrent clients that each begin the next operation when the last has ended. */
export interface LoadPlan {
  readonly operation: OperationName;
  readonly clients: number;
  readonly connections: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly warmUpMs: number;
  readonly measureMs: number;
  /** Decides the keys. */
  readonly seed: number;
}

/** Puts that start at a steady pace whatever their outcome, to measure how long the cluster answers nothing. */
export interface ProbePlan extends Pick<LoadPlan, 'connections' | 'keys' | 'valueBytes' | 'measureMs' | 'seed'> {
  readonly everyMs: number;
}

/** The result of a run of load. */
export interface LoadResult {
  readonly operations: number;
  /** Length of the measurement. */
  readonly seconds: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Operations that failed, in the warm-up too. */
  readonly errors: number;
  readonly firstError?: string | undefined;
}

/** One round of one system in the orders suite. */
export interface TerminalsPlan {
  /** The most transactions that all terminals together begin in a second; no limit unless given. */
  readonly rate?: number;
  readonly terminals: number;
  readonly seconds: number;
  /** Decides the requests, which are the same for all systems. */
  readonly seed: number;
}

/** What the terminals have seen in a round. */
export interface TerminalsResult {
  readonly commits: number;
  /** The time until the last transaction has ended. */
  readonly seconds: number;
  /** The runs of the transactions' bodies. */
  readonly runs: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The transaction and the cause of each failure. */
  readonly failures: readonly string[];
}

/** Arrivals at a fixed rate a second, and then at a calm one. */
export interface FloodPlan {
  readonly rate: number;
  readonly seconds: number;
  readonly calmRate: number;
  readonly calmSeconds: number;
}

/** What one program has seen of a flood. `done` and its sample `doneMs` are of the flood's second half. */
export interface FloodResult {
  readonly offered: number;
  readonly done: number;
  readonly doneMs: readonly number[];
  readonly refused: number;
  readonly unknown: number;
  readonly recoveryMs: number;
}

/** The cluster that the load generator connects to. */
export type LoadTarget =
  | { readonly type: 'etcd'; readonly addresses: readonly string[] }
  | { readonly type: 'collection'; readonly schedulerAddress: string }
  /** `certs` is the directory of root's certificates, for a cluster that has them. */
  | { readonly type: 'flotilla'; readonly schedulerAddress: string; readonly certs?: string | undefined };

/** A request from the benchmark to one of its processes. Each gets one reply; a load and a probe get two. */
export type BenchRequest =
  /** Puts every key once. The load generator needs a target, a program with a node inside is its own. */
  | { readonly type: 'fill'; readonly target?: LoadTarget; readonly plan: LoadPlan }
  | { readonly type: 'load'; readonly target?: LoadTarget; readonly plan: LoadPlan }
  | { readonly type: 'probe'; readonly target: LoadTarget; readonly plan: ProbePlan }
  /** Has the driver of the orders suite run a round, and check the consistency conditions. */
  | { readonly type: 'runTerminals'; readonly plan: TerminalsPlan }
  | { readonly type: 'checkOrders' }
  /** Has a driver of the overload suite measure the capacity, and make a flood. */
  | { readonly type: 'runCallers'; readonly callers: number; readonly seconds: number }
  | { readonly type: 'flood'; readonly plan: FloodPlan }
  | { readonly type: 'stop' };

/** A reply from a process to the benchmark. */
export type BenchReply =
  /** The process is serving at `address`. */
  | { readonly type: 'ready'; readonly address: string }
  | { readonly type: 'filled' }
  /** The warm-up is over. */
  | { readonly type: 'measuring' }
  | { readonly type: 'loaded'; readonly result: LoadResult }
  /** The longest time in which no put was answered. */
  | { readonly type: 'probed'; readonly pauseMs: number }
  | { readonly type: 'terminalsEnded'; readonly result: TerminalsResult }
  | { readonly type: 'ordersChecked'; readonly faults: readonly string[] }
  | { readonly type: 'callersEnded'; readonly done: number }
  | { readonly type: 'floodEnded'; readonly result: FloodResult }
  | { readonly type: 'failed'; readonly reason: string };
