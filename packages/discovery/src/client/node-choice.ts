import type { Random } from '@flotilla/runtime';

/**
 * Which node a client talks to: one of those that the registry itself lists in the client's zone, for as long as it answers. The configured
 * ones come last, as a fallback when all listed nodes are gone.
 */
export class NodeChoice {
  readonly #configured: readonly string[];
  readonly #random: Random;
  #nodes: readonly string[];
  #index = 0;

  constructor(configured: readonly string[], random: Random) {
    this.#configured = configured;
    this.#random = random;
    this.#nodes = shuffle(configured, random);
  }

  /** How many nodes there are to try. */
  get size(): number {
    return this.#nodes.length;
  }

  get current(): string {
    return this.#nodes[this.#index] as string;
  }

  /** Moves on to the next node, unless another caller has moved on from `address` already. */
  leave(address: string): void {
    if (address === this.current) this.#index = (this.#index + 1) % this.#nodes.length;
  }

  /** Takes the nodes that the registry lists; the one in use stays if it is among them. */
  learn(listed: readonly string[]): void {
    const { current } = this;
    const known = new Set(this.#nodes);
    const isSame = listed.length > 0 && listed.every((address) => known.has(address));
    const rest = this.#configured.filter((address) => !listed.includes(address));
    if (isSame && listed.length + rest.length === known.size) return;
    this.#nodes = [...shuffle(listed, this.#random), ...shuffle(rest, this.#random)];
    this.#index = Math.max(0, this.#nodes.indexOf(current));
  }
}

function shuffle(items: readonly string[], random: Random): string[] {
  const shuffled = [...new Set(items)];
  for (let index = shuffled.length - 1; index > 0; index -= 1) {
    const chosen = random.integer(0, index + 1);
    [shuffled[index], shuffled[chosen]] = [shuffled[chosen] as string, shuffled[index] as string];
  }
  return shuffled;
}
