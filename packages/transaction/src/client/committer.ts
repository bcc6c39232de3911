import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import type { ClientParts } from './client-parts.ts';
import { neverAborted, Patience } from './patience.ts';
import {
  type CommitPlan,
  LockLostError,
  type PlacedMutation,
  type PrewriteMode,
  Prewriter,
  refusalOf,
} from './prewriter.ts';
import { TransactionError, toTransactionError } from './transaction-error.ts';

/** Checks, as of a commit timestamp, what the transaction has read. `round` counts the timestamps, from 1. */
export type Validation = (commit: bigint, round: number, patience: Patience) => Promise<void>;

const { TinyKv } = tinykvpb;

/**
 * Commits a transaction, in as few waits as its keys allow: with one request where one region holds them all; once all are locked
 * where they are few; and else by the commit of the primary key, after which others can tell that the rest is committed too.
 */
export class Committer {
  /** Whether the commit has failed in a way that left no lock. */
  hasLockedNothing = false;
  readonly #plan: CommitPlan;
  readonly #parts: ClientParts;
  readonly #validate: Validation | undefined;

  constructor(plan: CommitPlan, parts: ClientParts, validate: Validation | undefined) {
    this.#plan = plan;
    this.#parts = parts;
    this.#validate = validate;
  }

  /**
   * Resolves once the transaction is committed for good.
   *
   * @throws {TransactionError} with code `outcomeUnknown` when nobody could tell; with any other, nothing of it is written, or ever
   *   will be. After `lockTimeout` it may be run again, and else has to be rolled back.
   */
  async run(patience: Patience): Promise<void> {
    const { requests, timestamps } = this.#parts;
    const { isOneGo, mutations, start } = this.#plan;
    const groups = requests.isOnePart(mutations, sizeOf)
      ? [mutations]
      : await requests.partByRegion(mutations, sizeOf, patience.anySignal);
    const { isAsync, mayCommitAtOnce } = this.#shortcuts(groups.length);
    // Whoever has a snapshot from before this commit was called must not see it; in one go, nobody could tell which came first.
    // With an earliest commit, however early, readers may push the transaction ahead instead of waiting for it.
    const isComputed = isAsync || mayCommitAtOnce;
    const minCommitTs = isComputed && !isOneGo ? await timestamps.next() : start + 1n;
    const prewriter = new Prewriter(this.#plan, { isAsync, mayCommitAtOnce, minCommitTs }, this.#parts);
    try {
      await prewriter.run(groups, patience);
    } catch (error) {
      this.hasLockedNothing = prewriter.isRefusedWhole;
      const isCertain = error instanceof TransactionError;
      if (!isCertain && isComputed) {
        await this.#findOut(error);
        return;
      }
      if (!(error instanceof LockLostError)) throw toTransactionError(error);
      throw new TransactionError('conflict', 'others have undone this transaction', { cause: error });
    }
    const { result } = prewriter;
    if (result.committedAt === undefined) await this.#commitPrimary(patience);
    else if (result.hasLocks) this.#commitRest(mutations, result.committedAt);
  }

  #shortcuts(groups: number): Omit<PrewriteMode, 'minCommitTs'> {
    const { config } = this.#parts;
    const { mutations } = this.#plan;
    const mayCompute = this.#validate === undefined;
    const keyBytes = mutations.reduce((sum, { mutation }) => sum + mutation.key.length, 0);
    const isSmall = mutations.length <= config.maxAsyncCommitKeys && keyBytes <= config.maxAsyncCommitBytes;
    const mayCommitAtOnce = mayCompute && config.onePhaseCommit && groups === 1;
    return { isAsync: mayCompute && isSmall, mayCommitAtOnce };
  }

  async #commitPrimary(patience: Patience): Promise<void> {
    const { timestamps } = this.#parts;
    const { mutations, primary, start } = this.#plan;
    const isPrimary = ({ mutation }: PlacedMutation) => compareKeys(mutation.key, primary) === 0;
    const ordered = [...mutations.filter(isPrimary), ...mutations.filter((one) => !isPrimary(one))];
    for (let round = 1; ; round += 1) {
      const commit = await timestamps.next();
      await this.#validate?.(commit, round, patience);
      let answer: Awaited<ReturnType<Committer['commitGroup']>>;
      try {
        answer = await this.commitGroup(ordered, commit, patience);
      } catch (error) {
        await this.#findOut(error);
        return;
      }
      const { items, response } = answer;
      if (response.error === undefined) {
        const done = new Set(items);
        const rest = ordered.filter((one) => !done.has(one));
        this.#commitRest(rest, commit);
        return;
      }
      // A reader has pushed the transaction ahead of its snapshot.
      if (response.error.commitTsExpired === undefined) throw refusalOf(response.error);
      if (patience.remainingMs <= 0) {
        throw new TransactionError(
          'lockTimeout',
          'readers kept pushing the commit timestamp ahead until the time ran out',
          {
            other: start,
          },
        );
      }
    }
  }

  /** Commits those of the keys that lie in the region of the first. */
  commitGroup(mutations: readonly PlacedMutation[], commitVersion: bigint, patience: Patience) {
    const { start: startVersion } = this.#plan;
    const build = (items: readonly PlacedMutation[], context: kvrpcpb.Context) => {
      const keys = items.map(({ mutation }) => mutation.key);
      return kvrpcpb.CommitRequest.create({ context, startVersion, keys, commitVersion });
    };
    const request = { name: 'commit', method: TinyKv.kvCommit, build };
    return this.#parts.requests.group(mutations, request, patience.options);
  }

  /**
   * The transaction is committed: commits the secondary keys in the background. A client that meets their locks first
   * resolves them.
   */
  #commitRest(mutations: readonly PlacedMutation[], commit: bigint): void {
    if (mutations.length === 0) return;
    const { config, inBackground, requests, runtime } = this.#parts;
    inBackground(async () => {
      const groups = await requests.partByRegion(mutations, sizeOf, neverAborted);
      const follow = async (group: readonly PlacedMutation[]): Promise<void> => {
        for (let open = group; open.length > 0; ) {
          const patience = new Patience(runtime.clock, config, config.timeoutMs);
          const done = new Set((await this.commitGroup(open, commit, patience)).items);
          open = open.filter((one) => !done.has(one));
        }
      };
      await Promise.all(groups.map(follow));
    });
  }

  /**
   * Finds out the outcome after a request that may have committed the transaction got no answer. If the transaction was
   * not committed, this rolls it back.
   *
   * @throws {TransactionError} with code `conflict` when it certainly was not committed, `outcomeUnknown` when nobody
   * could be asked.
   */
  async #findOut(cause: unknown): Promise<void> {
    const { config, resolver, runtime } = this.#parts;
    const { mutations, primary, start } = this.#plan;
    const patience = new Patience(runtime.clock, config, config.timeoutMs);
    let fate: Awaited<ReturnType<typeof resolver.finish>>;
    try {
      fate = await resolver.finish(start, primary, patience.options);
    } catch {
      const text = 'the commit was sent and no answer came; it may or may not have taken effect';
      throw new TransactionError('outcomeUnknown', text, { cause });
    }
    if (fate.type === 'committed') {
      this.#commitRest(mutations, fate.commit);
      return;
    }
    throw new TransactionError('conflict', 'the commit did not arrive in time, and the transaction was undone', {
      cause,
    });
  }
}

function sizeOf({ clusterKey, mutation }: PlacedMutation): number {
  return clusterKey.length + mutation.value.length;
}
