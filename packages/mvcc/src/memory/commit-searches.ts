import { laterOf } from '@flotilla/txn-format';
import { seekCommit } from '../records/version-search.ts';
import type { RecordSnapshot } from '../region-storage.ts';

/** Asks whether the transaction that began at `start` has committed a key at a timestamp up to `upTo`. */
export interface CommitQuestion {
  /** Tells the key, the transaction and the leader's term from all others. */
  readonly id: string;
  readonly clusterKey: Uint8Array;
  readonly start: bigint;
  readonly upTo: bigint;
}

/** More than the keys of the largest request. */
const maxAnswers = 8_192;

/**
 * Searches long histories for a transaction's commit, and keeps the latest answers. A search may take longer than its client waits;
 * the repeated request then finds the answer here.
 */
export class CommitSearches {
  readonly #answers = new Map<string, { readonly upTo: bigint; readonly commit: bigint }>();

  /** The commit timestamp, or 0 for none; `undefined` unless the question was searched for. */
  answer(question: CommitQuestion): bigint | undefined {
    const known = this.#answers.get(question.id);
    return known !== undefined && (known.commit > 0n || known.upTo >= question.upTo) ? known.commit : undefined;
  }

  /** Searches the records that no earlier search has passed. */
  async search(snapshot: RecordSnapshot, questions: readonly CommitQuestion[]): Promise<void> {
    if (this.#answers.size + questions.length > maxAnswers) this.#answers.clear();
    for (const question of questions) {
      const { clusterKey, id, start, upTo } = question;
      if (this.answer(question) !== undefined) continue;
      const after = laterOf(start, this.#answers.get(id)?.upTo ?? 0n);
      const commit = await seekCommit(snapshot, clusterKey, { start, after, upTo });
      this.#answers.set(id, { upTo, commit });
    }
  }

  forget(id: string): void {
    this.#answers.delete(id);
  }
}
