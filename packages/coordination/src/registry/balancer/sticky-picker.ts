import { fnv32OfText } from '@flotilla/runtime';
import type { Member, MemberPicker } from './member.ts';
import { RoundRobinPicker } from './round-robin-picker.ts';

/**
 * The same member for the same key: the one that draws the highest number for it. When a member goes, only its keys move; when
 * one comes, it takes an equal share from all others.
 *
 * Source: rendezvous hashing, Thaler and Ravishankar 1996.
 */
export class StickyPicker implements MemberPicker {
  readonly #keyless = new RoundRobinPicker();

  pick<M extends Member>(members: readonly M[], stickyKey: string | undefined): M {
    if (stickyKey === undefined) return this.#keyless.pick(members);
    const seed = fnv32OfText(stickyKey);
    let best = members[0] as M;
    let highest = -1;
    for (const member of members) {
      const drawn = stir(fnv32OfText(member.instance.instanceId, 0, seed));
      if (drawn <= highest) continue;
      best = member;
      highest = drawn;
    }
    return best;
  }
}

/** Makes ids that differ in their last character draw unlike numbers. Source: MurmurHash3's 32-bit finaliser. */
function stir(word: number): number {
  let mixed = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
