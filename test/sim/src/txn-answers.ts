import { flotillapb, type kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { maxTimestamp } from '@flotilla/transaction';

const { kvBatchRollback, kvGet, kvPrewrite } = tinykvpb.TinyKv;

/**
 * Judges the stores' answers to all clients of transactions. A broken rule shows in a history only if some transaction happens to rely on it.
 *
 * - A commit timestamp that a store computes is later than every read of its keys that was answered before the prewrite was sent.
 * - A prewrite that is sent after its rollback was answered is refused.
 */
export class TxnAnswers {
  violation: string | undefined;
  /** The latest snapshot in which each key was read. */
  readonly #readAt = new Map<string, bigint>();
  /** The same at the time of a transaction's first prewrite of the key, by start timestamp and key. */
  readonly #readBefore = new Map<string, bigint>();
  readonly #rolledBack = new Set<string>();

  /** Notes a request as it is sent; returns the function that takes its answer. */
  expect(path: string, request: unknown): (response: unknown) => void {
    if (path === kvPrewrite.path) return this.#expectPrewrite(request as kvrpcpb.PrewriteRequest);
    if (path === flotillapb.Transactions.kvBatchRead.path)
      return this.#expectBatch(request as kvrpcpb.BatchReadRequest);
    return (response) => {
      const { error, regionError } = response as kvrpcpb.BatchRollbackResponse;
      if (error !== undefined || regionError !== undefined) return;
      if (path === kvGet.path) {
        const { key, version } = request as kvrpcpb.GetRequest;
        // A collection reads the latest state of a key without a snapshot.
        if (version !== maxTimestamp && version > (this.#readAt.get(textOf(key)) ?? 0n))
          this.#readAt.set(textOf(key), version);
      } else if (path === kvBatchRollback.path) {
        const { keys, startVersion } = request as kvrpcpb.BatchRollbackRequest;
        for (const key of keys) this.#rolledBack.add(`${startVersion} on ${textOf(key)}`);
      }
    };
  }

  #expectBatch(request: kvrpcpb.BatchReadRequest): (response: unknown) => void {
    const asked = [request, ...request.further];
    return (response) => {
      for (const [at, { gets }] of (response as kvrpcpb.BatchReadResponse).regions.entries()) {
        for (const [place, get] of gets.entries()) this.expect(kvGet.path, asked[at]?.gets[place])(get);
      }
    };
  }

  #expectPrewrite({ mutations, startVersion }: kvrpcpb.PrewriteRequest): (response: unknown) => void {
    const keys = mutations.map(({ key }) => {
      const name = `${startVersion} on ${textOf(key)}`;
      const readAt = this.#readBefore.get(name) ?? this.#readAt.get(textOf(key)) ?? 0n;
      this.#readBefore.set(name, readAt);
      return { name, readAt, isRolledBack: this.#rolledBack.has(name) };
    });
    return (response) => {
      const { errors, minCommitTs, onePcCommitTs, regionError } = response as kvrpcpb.PrewriteResponse;
      if (errors.length > 0 || regionError !== undefined) return;
      const commit = onePcCommitTs || minCommitTs;
      for (const { isRolledBack, name, readAt } of keys) {
        if (isRolledBack) this.violation ??= `prewrites: transaction ${name} was taken after its rollback`;
        if (commit > 0n && commit <= readAt) {
          this.violation ??= `prewrites: transaction ${name} may commit at ${commit}, but the key was read at ${readAt}`;
        }
      }
    };
  }
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key).toString();
}
