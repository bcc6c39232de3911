import type { Random } from '@flotilla/runtime';
import { ValidationError } from '../coordination-error.ts';
import { createMemberPicker } from './balancer/balancing-strategy.ts';
import { type MemberPicker, nearestOf } from './balancer/member.ts';
import type { InstanceFeed } from './instance-feed.ts';
import type { ChooseOptions } from './registry-options.ts';
import type { ServiceInfo } from './service-info.ts';

/** `leastConn` needs to know when calls end, which only a channel does. */
const strategies = ['weighted', 'roundRobin', 'random', 'sticky'];
/** A service has so many rotations at most. The one that was used longest ago goes, and begins anew if it is needed again. */
const maxPickers = 256;

/** Chooses instances for callers that make their own connections, by the pickers of channels. */
export class InstanceChooser {
  readonly #random: Random;
  /** Each set of candidates has a rotation of its own, so that calls with different queries do not take each other's turns. */
  readonly #pickers = new WeakMap<InstanceFeed, Map<string, MemberPicker>>();

  constructor(random: Random) {
    this.#random = random;
  }

  choose(feed: InstanceFeed, options: ChooseOptions): ServiceInfo | undefined {
    const { stickyKey, strategy = stickyKey === undefined ? 'weighted' : 'sticky', zone } = options;
    const listed = feed.list(options).instances.map((instance) => ({ instance, outstanding: 0 }));
    const members = nearestOf(listed, zone);
    if (members.length === 0) return undefined;
    const pickers = this.#pickers.getOrInsertComputed(feed, () => new Map());
    const id = JSON.stringify([strategy, ...members.map(({ instance }) => instance.instanceId)]);
    const picker = pickers.get(id) ?? createMemberPicker(strategy, this.#random);
    pickers.delete(id);
    pickers.set(id, picker);
    if (pickers.size > maxPickers) pickers.delete(pickers.keys().next().value as string);
    return picker.pick(members, stickyKey).instance;
  }
}

/** @throws {ValidationError} for a strategy that `choose` does not have, and for a `stickyKey` that would not count. */
export function checkChoice({ stickyKey, strategy }: ChooseOptions): void {
  if (strategy !== undefined && !strategies.includes(strategy)) {
    throw new ValidationError(`strategy: must be one of ${strategies.join(', ')}`);
  }
  if (stickyKey !== undefined && (typeof stickyKey !== 'string' || (strategy ?? 'sticky') !== 'sticky')) {
    throw new ValidationError('stickyKey: must be a string, and needs the strategy sticky');
  }
}
