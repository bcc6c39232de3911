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

/** The answer of `/api/playground`; without nodes when this is no playground. */
export interface Playground {
  readonly nodes: readonly PlaygroundNode[];
  /** The node that answers; empty when this is no playground. */
  readonly here: string;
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
