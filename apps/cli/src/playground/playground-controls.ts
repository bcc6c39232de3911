import type {
  PlaygroundNews,
  PlaygroundNode,
  PlaygroundOrder,
  PlaygroundRequest,
  WorkloadRequest,
} from '@flotilla/console';
import type { SupervisedProcess } from './supervised-process.ts';
import type { Workload } from './workload.ts';

type State = PlaygroundNode['state'];

/** The actions allowed in each state of a node, and the states that they lead to. */
const moves: Readonly<Record<PlaygroundOrder['action'], { readonly from: readonly State[]; readonly to: State }>> = {
  kill: { from: ['running', 'paused', 'cut off'], to: 'killed' },
  start: { from: ['killed'], to: 'running' },
  pause: { from: ['running', 'cut off'], to: 'paused' },
  resume: { from: ['paused'], to: 'running' },
  cutOff: { from: ['running'], to: 'cut off' },
  rejoin: { from: ['cut off'], to: 'running' },
  restart: { from: ['running', 'paused', 'cut off'], to: 'running' },
};

const deeds: Readonly<Record<PlaygroundOrder['action'], (node: SupervisedProcess) => void>> = {
  kill: (node) => node.hold(),
  start: (node) => node.release(),
  pause: (node) => node.pause(),
  resume: (node) => node.resume(),
  restart: (node) => node.restart(),
  // The node does it itself, when it is told.
  cutOff: () => {},
  rejoin: () => {},
};

/** Carries out the actions on playground nodes that a user orders in a node's console. */
export class PlaygroundControls {
  readonly #nodes: readonly SupervisedProcess[];
  readonly #states = new Map<SupervisedProcess, State>();
  readonly #workload: Workload;
  readonly #note: (text: string) => void;

  constructor(nodes: readonly SupervisedProcess[], workload: Workload, note: (text: string) => void) {
    this.#nodes = nodes;
    this.#workload = workload;
    this.#note = note;
  }

  /** Tells every node how all of them are, and how the workload fares. */
  tell(): void {
    const nodes = this.#nodes.map((node): PlaygroundNode => {
      const { name, address, readyUrl } = node.plan;
      return { name, address, url: readyUrl.replace('readyz', ''), state: this.#stateOf(node) };
    });
    const workload = this.#workload.state;
    // A paused node reads nothing, and is told when it resumes.
    for (const node of this.#nodes.filter((each) => this.#stateOf(each) !== 'paused')) {
      node.send({ type: 'playground', nodes, here: node.plan.name, workload } satisfies PlaygroundNews);
    }
  }

  /** A node was started again: whatever was done to the process before has ended with it. */
  restarted(node: SupervisedProcess): void {
    this.#states.delete(node);
    this.tell();
  }

  /** Handles a console order that a node forwards. */
  hear(sender: SupervisedProcess, message: unknown): void {
    const order = message as PlaygroundRequest | WorkloadRequest;
    if (order?.type === 'playgroundWorkload') {
      if (order.isRunning) this.#workload.start();
      else void this.#workload.stop();
    }
    if (order?.type !== 'playgroundOrder') return;
    const node = this.#nodes.find(({ plan }) => plan.name === order.node);
    const refusal = node === undefined ? `there is no ${order.node}` : this.#refusalOf(node, order.action);
    // The answer first: the sender may be the one that is killed.
    sender.send({ type: 'playgroundAnswer', id: order.id, refusal });
    if (node === undefined || refusal !== '') return;
    this.#note(`${node.plan.name}: ${order.action}, by the console of ${sender.plan.name}`);
    this.#states.set(node, moves[order.action].to);
    this.#workload.noteOrder({ node: order.node, action: order.action });
    deeds[order.action](node);
    this.tell();
  }

  #refusalOf(node: SupervisedProcess, action: PlaygroundOrder['action']): string {
    if (action === 'pause' && process.platform === 'win32')
      return 'Windows cannot pause a process; cut the node off instead';
    const state = this.#stateOf(node);
    const { from, to } = moves[action];
    if (!from.includes(state)) return `${node.plan.name} is ${state}`;
    const answering = this.#nodes.filter((each) => !['killed', 'paused'].includes(this.#stateOf(each)));
    const isLast = answering.length === 1 && answering[0] === node && ['killed', 'paused'].includes(to);
    return isLast ? 'one node has to stay, or nobody could bring the others back from here' : '';
  }

  #stateOf(node: SupervisedProcess): State {
    return this.#states.get(node) ?? 'running';
  }
}
