import type { metapb } from '@flotilla/protocol';
import { epochOf } from '@flotilla/region';
import { Deadline, type Runtime, unreachable } from '@flotilla/runtime';
import type { RegionWithLeader, SchedulerClient } from '@flotilla/scheduler-client';
import type { RegionStart } from '../merge/region-start.ts';

/** A peer that has been without a leader for long and wants to know whether it is still a member. */
export interface MemberAsk {
  readonly regionId: number;
  readonly peerId: number;
  /** The latest conf_ver of the region in which the peer knows itself to be a member. */
  readonly confVer: number;
  /** The keys at which the region may begin, by which a region that was merged away is recognized. */
  readonly starts: readonly RegionStart[];
}

/** The dependencies of checking memberships. */
export interface MemberCheckOptions {
  readonly client: SchedulerClient;
  readonly runtime: Runtime;
  /** Called for a peer that is a member no more as of `epoch`. */
  readonly onNoMember: (ask: MemberAsk, epoch: metapb.RegionEpoch) => void;
}

/** An answer that takes longer than this has failed; the peer asks again by itself. */
const askTimeoutMs = 5000;
/** Asks under way: thousands of regions may lose their leaders together, and none of them is in a hurry. */
const maxAsks = 16;

/** Asks the scheduler whether peers that nobody leads are still members of their regions. */
export class MemberCheck {
  readonly #options: MemberCheckOptions;
  readonly #underWay = new Set<Deadline>();
  /** The latest ask of each region that waits for its turn. Peers that start together ask together, each time. */
  readonly #waiting = new Map<number, MemberAsk>();
  #isClosed = false;

  constructor(options: MemberCheckOptions) {
    this.#options = options;
  }

  /** Asks the scheduler, at once or when fewer requests are under way. Failures do no harm, since the peer asks again later. */
  async ask(ask: MemberAsk): Promise<void> {
    this.#waiting.set(ask.regionId, ask);
    for (const [regionId, next] of this.#waiting) {
      if (this.#isClosed || this.#underWay.size >= maxAsks) return;
      this.#waiting.delete(regionId);
      await this.#ask(next);
    }
  }

  async #ask(ask: MemberAsk): Promise<void> {
    const { client, onNoMember, runtime } = this.#options;
    using deadline = new Deadline(runtime, { timeoutMs: askTimeoutMs });
    this.#underWay.add(deadline);
    try {
      const found = await client.getRegionById(ask.regionId, deadline.signal);
      const successors: (RegionWithLeader | undefined)[] = [];
      if (found === undefined) {
        for (const { key } of ask.starts) successors.push(await client.getRegion(key, deadline.signal));
      }
      const verdict = judgeMember(ask, found, successors);
      switch (verdict.type) {
        case 'noMember':
          if (!this.#isClosed) onNoMember(ask, verdict.epoch);
          return;
        case 'member':
        case 'unknown':
          return;
        default:
          unreachable(verdict, 'verdict');
      }
    } catch {
      // A scheduler that cannot be reached knows no better than the peer.
    } finally {
      this.#underWay.delete(deadline);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const deadline of this.#underWay) deadline.end();
  }
}

/** Whether the scheduler counts a peer among the members of its region. */
export type MemberVerdict =
  | { readonly type: 'member' }
  | { readonly type: 'noMember'; readonly epoch: metapb.RegionEpoch }
  /** The scheduler has not heard of the region, or not of changes that the peer knows. */
  | { readonly type: 'unknown' };

/** Decides by the scheduler's view of the region. Only a view newer than the peer's own can prove that the peer was removed. */
export function judgeMember(
  ask: MemberAsk,
  found: RegionWithLeader | undefined,
  successors: readonly (RegionWithLeader | undefined)[] = [],
): MemberVerdict {
  if (found === undefined) {
    // No two regions that ever held a key share a version: a later one has taken the place of the peer's region.
    const isTaken = ({ version }: RegionStart, position: number): boolean => {
      const region = successors[position]?.region;
      return region !== undefined && region.id !== ask.regionId && epochOf(region).version > version;
    };
    const isMerged = ask.starts.length > 0 && ask.starts.every(isTaken);
    // The merged region's last epoch is not known: one later than the peer's own.
    const epoch = { version: ask.starts[0]?.version ?? 0, confVer: ask.confVer + 1 };
    return isMerged ? { type: 'noMember', epoch } : { type: 'unknown' };
  }
  if (found.region.peers.some(({ id }) => id === ask.peerId)) return { type: 'member' };
  const epoch = epochOf(found.region);
  return epoch.confVer > ask.confVer ? { type: 'noMember', epoch } : { type: 'unknown' };
}
