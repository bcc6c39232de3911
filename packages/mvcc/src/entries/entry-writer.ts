import { types } from 'node:util';
import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { laterOf, leaderTimestamp } from '@flotilla/txn-format';
import type { Committers } from '../committer/committer.ts';
import { EntryCommit } from '../committer/entry-commit.ts';
import { noTimestamps } from '../committer/step-timestamps.ts';
import { retryableError } from '../key-error.ts';
import { checkRegion } from '../region-check.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';

type Request = kvrpcpb.WriteEntryRequest;
type Response = kvrpcpb.WriteEntryResponse;

const { create } = kvrpcpb.WriteEntryResponse;

/** Hands the single writes and the expiries of entries to their regions' committers. */
export class EntryWriter {
  readonly #steps: RegionSteps;
  readonly #committers: Committers;
  /** The repetitions that are under way, by region and write. */
  readonly #repetitions = new Map<string, Promise<Response>>();

  constructor(steps: RegionSteps, committers: Committers) {
    this.#steps = steps;
    this.#committers = committers;
  }

  write(request: Request): Promise<Response> {
    const entered = this.#steps.enter(request, { keys: [request.key] }, 'write');
    if (entered.type === 'refused') return Promise.resolve(create({ regionError: entered.error }));
    const { isRepeated, nameTs = 0n, startTs } = request;
    const isNamed = startTs === leaderTimestamp;
    const start = isNamed ? nameTs : startTs;
    // The round of a repetition fetches timestamps in any case.
    if (isRepeated) return this.#repeat(request, start);
    const fresh = isNamed ? this.#steps.freshTimestamp() : start;
    if (types.isPromise(fresh)) return fresh.then((calledAt) => this.#commit(request, start, calledAt));
    return this.#commit(request, start, fresh);
  }

  #commit(request: Request, start: bigint, calledAt: bigint | undefined): Promise<Response> {
    if (calledAt === undefined) return Promise.resolve(create({ error: retryableError(noTimestamps.message) }));
    return this.#committers.commit(new EntryCommit(request, start, laterOf(calledAt, start)));
  }

  /**
   * Repetitions of one write share a commit, or a slow store would get them faster than it can run them. They cannot share the answer of the first
   * copy, whose round does not look for an earlier one.
   */
  #repeat(request: Request, start: bigint): Promise<Response> {
    const { hasCondition, key, op } = request;
    const { peer, regionEpoch, regionId } = contextOf(request);
    const name = `${regionId} ${regionEpoch?.version} ${peer?.id} ${start} ${op} ${hasCondition} ${keyText(key)}`;
    return this.#repetitions.getOrInsertComputed(name, () =>
      this.#commit(request, start, start).finally(() => this.#repetitions.delete(name)),
    );
  }

  /** Commits the expiry of entries, except locked and reserved ones. Returns the region's refusal, if any. */
  async expire(context: kvrpcpb.Context, keys: readonly Uint8Array[]): Promise<errorpb.Error | undefined> {
    return (await this.expireEach(context, keys)).at(-1)?.regionError;
  }

  /** As `expire`, with the answers for the keys. A refusal of the region is the last of them. */
  async expireEach(context: kvrpcpb.Context, keys: readonly Uint8Array[]): Promise<readonly Response[]> {
    const { limits, storage } = this.#steps;
    const responses: Response[] = [];
    for (let from = 0; from < keys.length; from += limits.writesPerGroup) {
      const part = keys.slice(from, from + limits.writesPerGroup);
      const entered = checkRegion(storage, context, { keys: part });
      if (entered.type === 'refused') return [...responses, create({ regionError: entered.error })];
      const answers = await Promise.all(part.map((key) => this.#committers.commit(EntryCommit.expiry(context, key))));
      responses.push(...answers);
      const refusal = answers.find(({ regionError }) => regionError !== undefined);
      if (refusal !== undefined) return [...responses, refusal];
    }
    return responses;
  }
}
