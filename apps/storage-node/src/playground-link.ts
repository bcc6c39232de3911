import type {
  Playground,
  PlaygroundAnswer,
  PlaygroundNews,
  PlaygroundOrder,
  PlaygroundRequest,
  WorkloadOrder,
  WorkloadRequest,
} from '@flotilla/console';
import { NetworkCut } from './network-cut.ts';

/** The channel to the process that has started this one. */
export interface ParentChannel {
  on(event: 'message', listener: (message: unknown) => void): unknown;
  send?(message: unknown): unknown;
}

/** A node's channel to its playground, if it runs in one. The console uses it to inject faults into nodes. */
export class PlaygroundLink {
  /** Nothing, until the playground has told. */
  state: Playground = { nodes: [], here: '' };
  readonly #parent: ParentChannel;
  readonly #network: NetworkCut;
  readonly #orders = new Map<number, (answer: PlaygroundAnswer) => void>();
  #lastId = 0;

  /** @param sparedPort Where the node goes on to answer when it is cut off: its console. */
  constructor(parent: ParentChannel, sparedPort: number) {
    this.#parent = parent;
    this.#network = new NetworkCut(sparedPort);
    parent.on('message', (message) => this.#hear(message as PlaygroundNews | PlaygroundAnswer));
  }

  /** Whether the node is currently disconnected from all others. */
  get isCutOff(): boolean {
    return this.#network.isCut;
  }

  /** Asks the playground to act on a node. Resolves with the reason for a refusal, or with an empty string. */
  order({ node, action }: PlaygroundOrder): Promise<string> {
    this.#lastId += 1;
    const id = this.#lastId;
    return new Promise((resolve) => {
      this.#orders.set(id, ({ refusal }) => resolve(refusal));
      this.#parent.send?.({ type: 'playgroundOrder', id, node, action } satisfies PlaygroundRequest);
    });
  }

  /** Asks the playground to start or stop its writes. */
  orderWorkload({ isRunning }: WorkloadOrder): void {
    this.#parent.send?.({ type: 'playgroundWorkload', isRunning } satisfies WorkloadRequest);
  }

  #hear(message: PlaygroundNews | PlaygroundAnswer): void {
    if (message?.type === 'playground') {
      this.state = { nodes: message.nodes, here: message.here, workload: message.workload };
      const own = message.nodes.find(({ name }) => name === message.here);
      this.#network.isCut = own?.state === 'cut off';
    } else if (message?.type === 'playgroundAnswer') {
      this.#orders.get(message.id)?.(message);
      this.#orders.delete(message.id);
    }
  }
}
