import type { metapb } from '@flotilla/protocol';
import { collectionPrefix, isStrictlyWithin, type KeyRange, overlap, prefixEnd } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import { headerOf, mergeCommand, splitCommand } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import type { FaultContext } from '../fault-context.ts';

/** More regions would cost time, and show nothing new. */
const mostRegions = 3;

/** Splits, merges and moves the regions of one collection, and counts what the scheduler has heard of, whoever ordered it. */
export class CollectionRegions {
  readonly counts = { splits: 0, merges: 0, moves: 0, elections: 0 };
  readonly #context: FaultContext;
  readonly #random: Random;
  readonly #prefix: Uint8Array;
  readonly #range: KeyRange;
  #known = new Map<number, { readonly region: metapb.Region; readonly leader: metapb.Peer | undefined }>();

  constructor(context: FaultContext, name: string) {
    this.#context = context;
    this.#random = context.cluster.world.random.fork('collection regions');
    this.#prefix = collectionPrefix(name);
    this.#range = { startKey: clusterKeyOf(this.#prefix), endKey: clusterKeyOf(prefixEnd(this.#prefix)) };
    this.#look();
  }

  /** Whether there has been a split, a merge and a move. */
  get hasSeenAll(): boolean {
    return this.counts.splits > 0 && this.counts.merges > 0 && this.counts.moves > 0;
  }

  /** Orders one change, which a fault may thwart. The kind that has happened least is the likeliest. */
  reshape(): void {
    const regions = this.#look();
    const { merges, moves, splits } = this.counts;
    const at = this.#random.integer(0, Math.max(1, regions.length));
    const [region, neighbour] = [regions[at], regions[at + 1] ?? regions[at - 1]];
    if (region === undefined) return;
    if (this.#random.fraction() < (moves < merges ? 0.7 : 0.1)) this.#move(region, undefined);
    else if (neighbour === undefined || (regions.length < mostRegions && splits <= merges)) this.#split(region);
    else if (!this.#move(region, neighbour)) this.#merge(region, neighbour);
  }

  #look(): metapb.Region[] {
    const reports = this.#context.cluster.scheduler.regions().filter(({ region }) => overlap(region, this.#range));
    for (const { leader, region } of reports) {
      const before = this.#known.get(region.id);
      if (before === undefined) continue;
      const { endKey, startKey } = before.region;
      if ([region.startKey, region.endKey].some((key) => isStrictlyWithin(key, before.region))) this.counts.splits += 1;
      if ([startKey, endKey].some((key) => isStrictlyWithin(key, region))) this.counts.merges += 1;
      if (region.peers.some(({ storeId }) => !isOn(before.region, storeId))) this.counts.moves += 1;
      if (leader?.id !== before.leader?.id) this.counts.elections += 1;
    }
    this.#known = new Map(reports.map(({ leader, region }) => [region.id, { leader, region }]));
    return reports.map(({ region }) => region);
  }

  #split(region: metapb.Region): void {
    const { cluster, trace } = this.#context;
    const key = this.#random.integer(0x100, 0x1000).toString(16);
    const splitKey = clusterKeyOf(Buffer.concat([this.#prefix, Buffer.from(key)]));
    if (!isStrictlyWithin(splitKey, region)) return;
    trace.note(`a split of region ${region.id} at ${key}`);
    const peerIds = region.peers.map(() => cluster.scheduler.allocId());
    const command = splitCommand(headerOf(region), splitKey, cluster.scheduler.allocId(), peerIds);
    void cluster
      .leader(region.id)
      ?.store?.execute(command)
      .catch(() => undefined);
  }

  #merge(source: metapb.Region, target: metapb.Region): void {
    const { cluster, trace } = this.#context;
    trace.note(`a merge of region ${source.id} into region ${target.id}`);
    void cluster
      .leader(source.id)
      ?.store?.execute(mergeCommand(headerOf(source), target))
      .catch(() => undefined);
  }

  /** Moves a replica to any other store, or one step towards the stores of `model`. Returns false if the region is there already. */
  #move(region: metapb.Region, model: metapb.Region | undefined): boolean {
    const { cluster, losses, trace } = this.#context;
    const { scheduler } = cluster;
    const pick = <Item>(items: readonly Item[]) => items[this.#random.integer(0, Math.max(1, items.length))];
    const node = pick(
      cluster.nodes.filter(({ storeId }) => !isOn(region, storeId) && (!model || isOn(model, storeId))),
    );
    const gone = pick(region.peers.filter(({ storeId }) => !model || !isOn(model, storeId)));
    if (node === undefined && gone === undefined) return false;
    if (losses.areMembersFrozen || !scheduler.isSettled(region.id)) return true;
    trace.note(`a move of region ${region.id} from store ${gone?.storeId} to store ${node?.storeId}`);
    if (node !== undefined) scheduler.addPeer(region.id, { id: scheduler.allocId(), storeId: node.storeId, role: 0 });
    if (gone !== undefined && region.peers.length > (node === undefined ? 3 : 2)) scheduler.removePeer(region.id, gone);
    return true;
  }
}

function isOn({ peers }: metapb.Region, store: number): boolean {
  return peers.some(({ storeId }) => storeId === store);
}
