// Asking every region for its changes each second would cost a round of its replicas, and would keep it from hibernating. So the writer
// asks each store once, about all its replicas, and reads only the regions that have changed.
//
// The word of a leader counts once a majority of the region's voters has named the leader's term. All answers are given after the
// survey's timestamp was, so a later leader is elected after that too, and commits beyond the timestamp.
import type { StoreChannels } from '@flotilla/client';
import { flotillapb, metapb } from '@flotilla/protocol';
import { compareKeys, endsAfter, isJoint, type KeyRange, overlap } from '@flotilla/region';
import type { SchedulerClient } from '@flotilla/scheduler-client';

/** A region whose leader has been confirmed. */
export interface LedRegion extends Omit<flotillapb.SurveyedRegion, 'region'> {
  readonly region: metapb.Region;
}

const allKeys: KeyRange = { startKey: new Uint8Array(0), endKey: new Uint8Array(0) };

/** Asks the stores of a cluster which of their regions have changed. */
export class RegionSurvey {
  readonly #scheduler: SchedulerClient;
  readonly #channels: StoreChannels;
  readonly #timeoutMs: number;
  /** Looked up again after a survey that has left some keys out. */
  #storeIds: readonly number[] | undefined;

  constructor(scheduler: SchedulerClient, channels: StoreChannels, timeoutMs: number) {
    this.#scheduler = scheduler;
    this.#channels = channels;
    this.#timeoutMs = timeoutMs;
  }

  /** The regions that could be confirmed in time. They may overlap. A store that is not needed for that is not waited for. */
  async take(request: flotillapb.SurveyCommitsRequest, signal: AbortSignal): Promise<LedRegion[]> {
    if (this.#timeoutMs === 0) return [];
    this.#storeIds ??= (await this.#scheduler.getAllStores(signal))
      .filter(({ state }) => state !== metapb.StoreState.Tombstone)
      .map(({ id }) => id);
    const candidates: flotillapb.SurveyedRegion[] = [];
    const termOfPeer = new Map<number, number>();
    const { surveyCommits } = flotillapb.Commits;
    const waiting = new Set(
      this.#storeIds.map((storeId) => {
        const asked = this.#channels
          .attempt(storeId, surveyCommits, request, signal, this.#timeoutMs)
          .then((outcome) => {
            waiting.delete(asked);
            if (outcome.type !== 'answered') return this.#channels.doubt(storeId);
            const { led, peerIds, terms } = outcome.response;
            for (const candidate of led) candidates.push(candidate);
            for (const [at, peerId] of peerIds.entries()) termOfPeer.set(peerId, terms[at] as number);
          }) as Promise<void>;
        return asked;
      }),
    );
    while (true) {
      const confirmed = candidates.filter((candidate): candidate is LedRegion => isConfirmed(candidate, termOfPeer));
      if (rangesOutside(allKeys, confirmed).length === 0) return confirmed;
      if (waiting.size === 0) {
        this.#storeIds = undefined;
        return confirmed;
      }
      await Promise.race(waiting);
    }
  }
}

function isConfirmed({ region, term }: flotillapb.SurveyedRegion, termOfPeer: ReadonlyMap<number, number>): boolean {
  if (region === undefined || isJoint(region)) return false;
  const voters = region.peers.filter(({ role }) => role === metapb.PeerRole.Voter);
  return 2 * voters.filter(({ id }) => termOfPeer.get(id) === term).length > voters.length;
}

/** The parts of a range that lie in none of the regions. */
export function rangesOutside(range: KeyRange, led: readonly LedRegion[]): KeyRange[] {
  const regions = led.map(({ region }) => region).sort((left, right) => compareKeys(left.startKey, right.startKey));
  const outside: KeyRange[] = [];
  let from = range.startKey;
  for (const { endKey, startKey } of regions) {
    if (!endsAfter(range, startKey)) break;
    if (compareKeys(from, startKey) < 0) outside.push({ startKey: from, endKey: startKey });
    if (endKey.length === 0) return outside;
    if (compareKeys(from, endKey) < 0) from = endKey;
  }
  return endsAfter(range, from) ? [...outside, { startKey: from, endKey: range.endKey }] : outside;
}

/** Changes whenever a write to a range is acknowledged; `undefined` if the regions do not tell. */
export function stateOf(range: KeyRange, led: readonly LedRegion[]): string | undefined {
  if (rangesOutside(range, led).length > 0) return undefined;
  const within = led.filter(({ region }) => overlap(region, range));
  if (within.some(({ isApplying }) => isApplying)) return undefined;
  const states = within.map(({ appliedIndex, region }) => `${region.id}:${appliedIndex}`);
  return states.sort().join();
}
