import type { Runtime } from '@flotilla/runtime';
import type { Durations } from '../durations.ts';
import { discoveryAppid, idOf, instanceStatus } from '../instance.ts';
import type { Registry } from '../registry/registry.ts';
import type { ListedNode } from '../wire/answer.ts';
import type { Origin } from '../wire/discovery-request.ts';
import type { Delivery, DeliveryMarks } from './delivery.ts';
import { Outbox, type OutboxOptions } from './outbox.ts';
import type { PeerNetwork } from './peer-network.ts';

/** The identity of a node and its configured peers. */
export interface PeersOptions {
  readonly address: string;
  readonly env: string;
  readonly zone: string;
  readonly nodes: readonly string[];
  readonly zones: Readonly<Record<string, readonly string[]>>;
  readonly registry: Registry;
  readonly network: PeerNetwork;
  readonly runtime: Runtime;
  readonly durations: Durations;
  readonly onNewer: OutboxOptions['onNewer'];
  readonly onCancelled: OutboxOptions['onCancelled'];
}

/** A configured node that is not listed, and the replication flags for requests to it. */
export interface Stranger {
  readonly address: string;
  readonly marks: DeliveryMarks;
}

/** The flags for nodes of the own zone, which do not forward a change. */
export const nearMarks: DeliveryMarks = Object.freeze({ replication: true, from_zone: true });
/** The flags for a node of another zone, which forwards a change within its zone. */
export const farMarks: DeliveryMarks = Object.freeze({ replication: false, from_zone: true });

/** A peer as people see it. */
export interface PeerStatus extends ListedNode {
  /** The number of changes queued for the peer. */
  readonly waiting: number;
}

/**
 * The other nodes, and who tells whom. A node forwards what comes from a source: a client's request to all nodes of its zone and
 * to one of each other zone, and what comes from another zone to its own zone alone. So every node hears of a change once.
 */
export class Peers {
  readonly #options: PeersOptions;
  /** Nodes of the own zone, by address. */
  readonly #near = new Map<string, Outbox>();
  /** Other zones, by name. */
  readonly #far = new Map<string, Outbox>();
  readonly #lost = new Set<string>();
  #turn = 0;

  constructor(options: PeersOptions) {
    this.#options = options;
    this.#rebuild(new Set(options.nodes), new Map(Object.entries(options.zones)));
  }

  /** Whether everything was sent, and taken. */
  get isIdle(): boolean {
    return [...this.#outboxes()].every(({ length }) => length === 0);
  }

  /** The nodes of the own zone, this one first. */
  list(): ListedNode[] {
    const { address, zone } = this.#options;
    const others = [...this.#near.keys()].map((peer) => ({ address: peer, isLost: this.#lost.has(peer), zone }));
    return [{ address, isLost: false, zone }, ...others];
  }

  status(): PeerStatus[] {
    const { zone } = this.#options;
    const near = [...this.#near].map(([address, { length }]) => ({ address, zone, waiting: length }));
    const far = [...this.#far].flatMap(([other, { targets, length }]) =>
      targets.map((address) => ({ address, zone: other, waiting: length })),
    );
    return [...near, ...far].map((peer) => ({ ...peer, isLost: this.#lost.has(peer.address) }));
  }

  /** Queues a change for all peers that this node has to forward it to. */
  tell(delivery: Delivery, { isReplica, isFromZone }: Origin): void {
    if (isReplica) return;
    for (const outbox of this.#near.values()) outbox.push({ ...delivery });
    if (isFromZone) return;
    for (const outbox of this.#far.values()) outbox.push({ ...delivery });
  }

  /** Sends the queued changes. */
  flush(): void {
    for (const outbox of this.#outboxes()) outbox.flush();
  }

  /**
   * Nodes of the configuration that are not listed: they never registered, left, or were cut off for so long that each took the other for
   * dead. For an unlisted zone, each call returns one of its nodes in turn.
   */
  strangers(): Stranger[] {
    const { address: own, zone: ownZone, nodes, zones } = this.#options;
    const near = nodes.filter((address) => address !== own && !this.#near.has(address));
    const far = Object.entries(zones).filter(
      ([zone, { length }]) => zone !== ownZone && length > 0 && !this.#far.has(zone),
    );
    this.#turn += 1;
    return [
      ...near.map((address) => ({ address, marks: nearMarks })),
      ...far.map(([, targets]) => ({ address: targets[this.#turn % targets.length] as string, marks: farMarks })),
    ];
  }

  /** Probes the nodes of the own zone that were sent nothing lately. */
  probe(): void {
    for (const outbox of this.#near.values()) outbox.probe(this.#options.durations.probeMs);
  }

  /** Rebuilds the peer list from the nodes that have registered themselves. */
  follow(): void {
    const { env, registry, zone: own, runtime } = this.#options;
    const near = new Set<string>();
    const far = new Map<string, string[]>();
    for (const { zone, instances } of registry.app(env, discoveryAppid)?.zones.values() ?? []) {
      const ready = [...instances.values()].filter(({ status }) => status === instanceStatus.ready);
      const addresses = ready.flatMap(({ addrs }) =>
        addrs.flatMap((addr) => /^http:\/\/([^/]+)/.exec(addr)?.[1] ?? []),
      );
      if (zone === own) for (const address of addresses) near.add(address);
      else if (addresses.length > 0) far.set(zone, [...new Set(addresses)]);
    }
    const appeared = this.#rebuild(near, far);
    if (appeared.length === 0) return;
    runtime.logger.info('peers appeared', { count: appeared.length });
    for (const outbox of appeared) this.#compare(outbox);
  }

  close(): void {
    for (const outbox of this.#outboxes()) outbox.close();
  }

  *#outboxes(): Iterable<Outbox> {
    yield* this.#near.values();
    yield* this.#far.values();
  }

  /** Has a peer compare all it holds with what is held here, cancels included. */
  #compare(outbox: Outbox): void {
    const { registry } = this.#options;
    for (const { region, cancelledAt, ...id } of registry.cancelMarks()) {
      if (registry.find(id) !== undefined) continue;
      outbox.push({ type: 'cancel', id: idOf(id), region, cancelledAt, isSent: false });
    }
    for (const instance of registry.instances()) outbox.push({ type: 'renew', id: idOf(instance), isSent: false });
  }

  /** Returns the outboxes of peers and zones that were not there before. */
  #rebuild(near: ReadonlySet<string>, far: ReadonlyMap<string, readonly string[]>): Outbox[] {
    const appeared: Outbox[] = [];
    const { address: own, zone: ownZone } = this.#options;
    for (const [address, outbox] of this.#near) {
      if (near.has(address)) continue;
      outbox.close();
      this.#near.delete(address);
      this.#lost.delete(address);
    }
    for (const address of near) {
      if (address === own || this.#near.has(address)) continue;
      const outbox = this.#open([address], nearMarks);
      this.#near.set(address, outbox);
      appeared.push(outbox);
    }
    for (const [zone, outbox] of this.#far) {
      if (far.has(zone)) continue;
      outbox.close();
      this.#far.delete(zone);
    }
    for (const [zone, targets] of far) {
      const known = this.#far.get(zone);
      if (known !== undefined) known.targets = targets;
      if (known !== undefined || zone === ownZone || targets.length === 0) continue;
      const outbox = this.#open(targets, farMarks);
      this.#far.set(zone, outbox);
      appeared.push(outbox);
    }
    return appeared;
  }

  #open(targets: readonly string[], marks: DeliveryMarks): Outbox {
    const { registry, network, runtime, durations, onNewer, onCancelled } = this.#options;
    return new Outbox({
      targets,
      marks,
      network,
      clock: runtime.clock,
      timers: runtime.timers,
      times: durations,
      find: (id) => registry.find(id),
      onNewer,
      onCancelled,
      onReachable: (address, isReachable) => this.#note(address, isReachable),
    });
  }

  #note(address: string, isReachable: boolean): void {
    if (isReachable === !this.#lost.has(address)) return;
    if (isReachable) this.#lost.delete(address);
    else this.#lost.add(address);
    this.#options.runtime.logger.info(isReachable ? 'a peer answers again' : 'a peer does not answer', { address });
  }
}
