// What the page "Playground" shows and orders, as JSON; also how `flotilla playground` and its nodes talk.

/** The actions that the playground can apply to a node. `cutOff` ends its connections to all others, and `rejoin` allows them again. */
export const playgroundActions = ['kill', 'start', 'pause', 'resume', 'cutOff', 'rejoin', 'restart'] as const;

/** One of `playgroundActions`. */
export type PlaygroundAction = (typeof playgroundActions)[number];

/** A node of the playground. */
export interface PlaygroundNode {
  readonly name: string;
  readonly state: 'running' | 'killed' | 'paused' | 'cut off';
  /** Where stores and clients reach it, `host:port`. */
  readonly address: string;
  /** Its own console. */
  readonly url: string;
}

/** Something that happened to the cluster while the playground wrote, and how long writes stood still for it. */
export interface PlaygroundEvent {
  readonly atMs: number;
  /** The order that was carried out; absent for a pause that followed no order. */
  readonly order?: PlaygroundOrder | undefined;
  /** The longest wait for the acknowledgement of a write. */
  readonly pauseMs: number;
  /** Whether that wait still goes on. */
  readonly isWaiting: boolean;
}

/** What has become of the writes that the playground makes. */
export interface PlaygroundWorkload {
  readonly state: 'not begun' | 'running' | 'stopped';
  readonly acknowledged: number;
  /** Acknowledged writes that were read back. */
  readonly readBack: number;
  /** Acknowledged writes that a read has missed, or has found with another value. */
  readonly lost: number;
  /** Why the last attempt to write failed; empty when it succeeded. */
  readonly failure: string;
  /** The newest first. */
  readonly events: readonly PlaygroundEvent[];
}

/** The body of `POST /api/playground/workload`. */
export interface WorkloadOrder {
  readonly isRunning: boolean;
}

/** A `WorkloadOrder` that a node forwards to the playground. */
export interface WorkloadRequest extends WorkloadOrder {
  readonly type: 'playgroundWorkload';
}

/** The answer of `/api/playground`; without nodes when this is no playground. */
export interface Playground {
  readonly nodes: readonly PlaygroundNode[];
  /** The node that answers; empty when this is no playground. */
  readonly here: string;
  readonly workload?: PlaygroundWorkload | undefined;
}

/** The body of `POST /api/playground`. */
export interface PlaygroundOrder {
  readonly node: string;
  readonly action: PlaygroundAction;
}

/** The state that the playground sends to each node, again after each change. */
export interface PlaygroundNews extends Playground {
  readonly type: 'playground';
}

/** An order that a node forwards to the playground. */
export interface PlaygroundRequest extends PlaygroundOrder {
  readonly type: 'playgroundOrder';
  readonly id: number;
}

/** The playground's answer to an order. */
export interface PlaygroundAnswer {
  readonly type: 'playgroundAnswer';
  readonly id: number;
  /** Why the order was refused; empty when it was carried out. */
  readonly refusal: string;
}
