// Processes exchange cards that say who they are. Five things follow from the cards, none of which can wait for a leader:
//
// - Empty nodes with one `--join` list agree on whether to found a cluster, and which of them does.
// - Members whose addresses have all changed find each other.
// - A node of a cluster that `flotilla recover` has given up learns of that.
// - Two clusters that were recovered from the same one learn of each other.
// - Clocks are compared.
import { flotillapb } from '@flotilla/protocol';
import { type Runtime, repeat } from '@flotilla/runtime';
import { SchedulerError } from '@flotilla/scheduler-client';

/** The answer of an address. `refused` comes from a server without the call. That server may hold a cluster, so no other is founded beside it. */
export type SurveyAnswer =
  | { readonly type: 'card'; readonly card: flotillapb.NodeCard }
  | { readonly type: 'refused' }
  | { readonly type: 'silent'; readonly reason: string };

/** What a process knows of itself at the moment. */
export interface OwnState
  extends Pick<flotillapb.NodeCard, 'clusterId' | 'memberId' | 'isEmpty' | 'givenUpClusterIds'> {
  /** The recorded addresses of the scheduler's members. */
  readonly addresses: readonly string[];
  /** Whether the process has reached a scheduler that leads. */
  readonly isSettled: boolean;
}

/** A node of a cluster that has the same origin as this process's, by another recovery. Neither cluster has replaced the other. */
export interface Rival {
  readonly address: string;
  readonly clusterId: number;
  /** The cluster that both were recovered from. */
  readonly originId: number;
}

/** The process that surveys, and its way to the others. */
export interface NodeSurveyOptions {
  /** Where others reach the process. */
  readonly address: string;
  /** The addresses that the operator has given, perhaps the process's own among them. */
  readonly join: readonly string[];
  readonly runtime: Runtime;
  readonly ownState: () => OwnState;
  /** The store that the process serves, or 0. */
  readonly servedStoreId?: (() => number) | undefined;
  /** Sends a card to an address. Never rejects, and does not wait long. */
  readonly ask: (address: string, own: flotillapb.NodeCard) => Promise<SurveyAnswer>;
  /** Takes the place of `ask` for questions that are repeated, and waits for a busy process: each repetition would make that process busier. */
  readonly askPatiently?: NodeSurveyOptions['ask'] | undefined;
  /** Hears that a node at the address belongs to a cluster that has replaced this process's. */
  readonly onGivenUp: (address: string) => void;
  /** Hears of the first rival that is met. */
  readonly onRival?: ((rival: Rival) => void) | undefined;
}

const unsettledRoundMs = 500;
const settledRoundMs = 15_000;
const tellWaitingEveryMs = 10_000;
/** Clocks that differ by more than this are worth a warning, which is repeated after `warnAgainMs`. */
const maxClockOffsetMs = 1_000;
const warnAgainMs = 600_000;

/** One process's knowledge of the others. */
export class NodeSurvey {
  readonly #options: NodeSurveyOptions;
  readonly #runId: number;
  /** The addresses of the members that have said themselves where they are, by member id. */
  readonly #met = new Map<number, string>();
  /** Addresses of members that others have named. Each is asked once. */
  readonly #hearsay = new Set<string>();
  readonly #ownNames: Set<string>;
  /** The addresses that answered when they were last asked. */
  readonly #answering = new Set<string>();
  readonly #warnedAtMs = new Map<string, number>();
  readonly #onMet = new Set<() => void>();
  /** The clusters that this one has replaced, as its other nodes have told. A process without a member has no other source. */
  #toldGivenUp: readonly number[] = [];
  /** The exchanges of cards with the nodes of a rival, by address. */
  readonly #toldRivals = new Map<string, Promise<unknown>>();
  #isChoosing = false;

  constructor(options: NodeSurveyOptions) {
    this.#options = options;
    // Nodes in one process may share a runtime, whose forks depend on their label alone.
    this.#runId = options.runtime.random.fork(`survey at ${options.address}`).integer(1, 2 ** 48);
    this.#ownNames = new Set([options.address]);
  }

  /** Where members of this process's cluster have been met. */
  get memberAddresses(): string[] {
    return [...this.#met.values()];
  }

  /** Whether the process's cluster is known to come from `flotilla recover`, and so may have a rival. */
  get isRecovered(): boolean {
    return this.#givenUpClusterIds.length > 0;
  }

  /** Resolves when the members of a rival have been shown this process's card. A process that stops for a rival waits for that. */
  async whenRivalsKnow(): Promise<void> {
    for (const exchange of this.#toldRivals.values()) await exchange;
  }

  /** Those of the addresses that are other processes' and did not answer when they were last asked. */
  silentAmong(addresses: readonly string[]): string[] {
    return [...new Set(addresses)].filter((address) => !this.#ownNames.has(address) && !this.#answering.has(address));
  }

  /** Where a member was met last, unless it has been missed there since. */
  metAt(memberId: number): string | undefined {
    return this.#met.get(memberId);
  }

  /** Calls back whenever a member is met at a new address, until the returned function is called. */
  onMet(callback: () => void): () => void {
    this.#onMet.add(callback);
    return () => this.#onMet.delete(callback);
  }

  /** Takes the card of a caller, and returns this process's. */
  answer(card: flotillapb.NodeCard): flotillapb.NodeCard {
    if (card.runId !== this.#runId) this.#take(card);
    return this.#card();
  }

  /** Asks every known address once. */
  round(): Promise<ReadonlyMap<string, SurveyAnswer>> {
    return this.#round(this.#options.ask);
  }

  /** Makes rounds until the signal aborts: often while the process has no leader, and seldom otherwise. A slow address holds no other back. */
  async follow(signal: AbortSignal): Promise<void> {
    const { askPatiently, runtime, ownState } = this.#options;
    const awaited = new Set<string>();
    let waitedMs = 0;
    await repeat(runtime, { pauseMs: unsettledRoundMs, signal }, () => {
      if (!this.#isChoosing && waitedMs >= (ownState().isSettled ? settledRoundMs : unsettledRoundMs)) {
        waitedMs = 0;
        for (const address of this.#takeAddresses().filter((each) => !awaited.has(each))) {
          awaited.add(address);
          void this.#ask(address, this.#card(), askPatiently).finally(() => awaited.delete(address));
        }
      }
      waitedMs += unsettledRoundMs;
    });
  }

  /**
   * Decides for an empty node whether it founds the cluster, or joins it through the returned addresses. The node that comes first in the sorted
   * list founds, once every other node of the list has said that it is empty. A silent node may hold a cluster, and so is waited for.
   *
   * @throws {SchedulerError} with code `clusterIdMismatch` if the list spans clusters; rejects with the signal's reason when it aborts.
   */
  async chooseCluster(signal: AbortSignal): Promise<'found' | readonly string[]> {
    this.#isChoosing = true;
    try {
      return await this.#chooseCluster(signal);
    } finally {
      this.#isChoosing = false;
    }
  }

  async #chooseCluster(signal: AbortSignal): Promise<'found' | readonly string[]> {
    const { ask, askPatiently = ask, join, runtime } = this.#options;
    let tellAtMs = runtime.clock.monotonicMs();
    for (let rounds = 0; ; rounds += 1) {
      // A founder's card must say so throughout its last round. Otherwise two founders with different lists could miss each other.
      const wasFounder = this.#isFounder;
      const all = [...(await this.#round(rounds === 0 ? ask : askPatiently))];
      const answers = all.filter(([address]) => join.includes(address) && !this.#ownNames.has(address));
      const holders = answers.filter(
        ([, answer]) => answer.type === 'refused' || (answer.type === 'card' && !answer.card.isEmpty),
      );
      if (holders.length > 0) return throughOneCluster(holders);
      if (join.length === 1 && answers.length === 1) return join;
      const obstacles = answers.flatMap(([address, answer]) => {
        if (answer.type === 'silent') return [`${address} does not answer (${answer.reason})`];
        const isRival = answer.type === 'card' && answer.card.isFounder && this.#isFounder;
        return isRival ? [`${address} has another --join list`] : [];
      });
      if (this.#isFounder && obstacles.length === 0) {
        if (wasFounder) return 'found';
        continue;
      }
      if (runtime.clock.monotonicMs() >= tellAtMs) {
        tellAtMs = runtime.clock.monotonicMs() + tellWaitingEveryMs;
        const waitsFor = obstacles.length > 0 ? obstacles : [`${[...join].sort()[0]} is to found it`];
        runtime.logger.warn('no node of --join has a cluster yet; one is founded when all of them have answered', {
          waitsFor,
        });
      }
      await runtime.timers.sleep(unsettledRoundMs, signal);
    }
  }

  async #round(ask: NodeSurveyOptions['ask']): Promise<ReadonlyMap<string, SurveyAnswer>> {
    const answerOf = async (address: string) => [address, await this.#ask(address, this.#card(), ask)] as const;
    return new Map(await Promise.all(this.#takeAddresses().map(answerOf)));
  }

  /** The addresses for the next round, which uses the hearsay up. */
  #takeAddresses(): string[] {
    const { join, ownState } = this.#options;
    const addresses = new Set([...join, ...ownState().addresses, ...this.#met.values(), ...this.#hearsay]);
    this.#hearsay.clear();
    return [...addresses].filter((address) => !this.#ownNames.has(address));
  }

  get #isFounder(): boolean {
    return this.#ownNames.has([...this.#options.join].sort()[0] ?? '');
  }

  get #givenUpClusterIds(): readonly number[] {
    const { givenUpClusterIds } = this.#options.ownState();
    return givenUpClusterIds.length > 0 ? givenUpClusterIds : this.#toldGivenUp;
  }

  #card(): flotillapb.NodeCard {
    const { address, runtime, ownState } = this.#options;
    const { clusterId, isEmpty, memberId } = ownState();
    return flotillapb.NodeCard.create({
      runId: this.#runId,
      address,
      clusterId,
      memberId,
      storeId: this.#options.servedStoreId?.() ?? 0,
      isEmpty,
      isFounder: this.#isFounder,
      wallMs: Math.floor(runtime.clock.wallMs()),
      memberAddresses: this.memberAddresses,
      givenUpClusterIds: this.#givenUpClusterIds,
    });
  }

  async #ask(address: string, own: flotillapb.NodeCard, ask = this.#options.ask): Promise<SurveyAnswer> {
    const { runtime } = this.#options;
    const askedAtMs = runtime.clock.wallMs();
    const expected = [...this.#met].filter(([, known]) => known === address).map(([memberId]) => memberId);
    const answer = await ask(address, own);
    if (answer.type === 'silent') this.#answering.delete(address);
    else this.#answering.add(address);
    const card = answer.type === 'card' ? answer.card : undefined;
    for (const memberId of expected) {
      if (memberId !== card?.memberId && this.#met.get(memberId) === address) this.#met.delete(memberId);
    }
    if (card?.runId === this.#runId) this.#ownNames.add(address);
    else if (card !== undefined) {
      this.#take(card);
      // The other clock was read at some time between the question and the answer.
      this.#compareClocks(
        address,
        Math.max(0, card.wallMs - runtime.clock.wallMs()) + Math.min(0, card.wallMs - askedAtMs),
      );
    }
    return answer;
  }

  #take(card: flotillapb.NodeCard): void {
    const { address, clusterId, givenUpClusterIds, memberAddresses, memberId } = card;
    const own = this.#options.ownState().clusterId;
    if (own === 0) return;
    if (givenUpClusterIds.includes(own)) this.#options.onGivenUp(address);
    else if (clusterId !== own) this.#lookForRival(card);
    if (clusterId !== own) return;
    if (givenUpClusterIds.length > 0) this.#toldGivenUp = givenUpClusterIds;
    for (const named of memberAddresses) this.#hearsay.add(named);
    if (memberId === 0 || this.#met.get(memberId) === address) return;
    this.#met.set(memberId, address);
    for (const callback of this.#onMet) callback();
  }

  /** A cluster that this one has replaced may share an origin with it too, but is no rival: its node stops, and this one goes on. */
  #lookForRival({ address, clusterId, givenUpClusterIds, memberAddresses }: flotillapb.NodeCard): void {
    const givenUp = this.#givenUpClusterIds;
    const originId = givenUp.find((id) => givenUpClusterIds.includes(id));
    if (originId === undefined || givenUp.includes(clusterId)) return;
    const isFirst = this.#toldRivals.size === 0;
    // The rival's other members may not know this address, and would serve on as a majority. Each of them tells this cluster's members in turn.
    const own = this.#card();
    for (const other of [address, ...memberAddresses]) {
      if (this.#toldRivals.has(other)) continue;
      const exchange = Promise.resolve().then(() => this.#ask(other, own));
      this.#toldRivals.set(other, exchange);
    }
    if (isFirst) this.#options.onRival?.({ address, clusterId, originId });
  }

  #compareClocks(address: string, offsetMs: number): void {
    const { clock, logger } = this.#options.runtime;
    const nowMs = clock.monotonicMs();
    if (Math.abs(offsetMs) <= maxClockOffsetMs || nowMs < (this.#warnedAtMs.get(address) ?? -warnAgainMs) + warnAgainMs)
      return;
    this.#warnedAtMs.set(address, nowMs);
    const offset = `${Math.round(Math.abs(offsetMs) / 1_000)} s ${offsetMs > 0 ? 'ahead of' : 'behind'}`;
    logger.warn(`the clock of the node at ${address} is ${offset} this node's clock; set both by NTP`, { offsetMs });
  }
}

function throughOneCluster(holders: readonly (readonly [string, SurveyAnswer])[]): string[] {
  const cards = holders.flatMap(([, answer]) =>
    answer.type === 'card' && answer.card.clusterId !== 0 ? [answer.card] : [],
  );
  const givenUp = cards.flatMap(({ givenUpClusterIds }) => givenUpClusterIds);
  const [first, ...others] = cards.filter(({ clusterId }) => !givenUp.includes(clusterId));
  const other = others.find(({ clusterId }) => clusterId !== first?.clusterId);
  if (other !== undefined) {
    const message = `${first?.address} belongs to cluster ${first?.clusterId}, and ${other.address} to cluster ${other.clusterId}`;
    throw new SchedulerError('clusterIdMismatch', `--join names nodes of different clusters: ${message}`);
  }
  return holders
    .filter(([, answer]) => answer.type !== 'card' || !givenUp.includes(answer.card.clusterId))
    .map(([address]) => address);
}
