import { earlierOf, laterOf } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import { passCommits, type TimestampRange } from '../records/commit-pass.ts';
import type { RecordSnapshot } from '../region-storage.ts';

/** Asks whether the transaction that began at `start` has committed a key at a timestamp up to `upTo`. */
export interface CommitQuestion {
  /** Tells the key and the leader's term from all others. */
  readonly keyId: string;
  readonly clusterKey: Uint8Array;
  readonly start: bigint;
  readonly upTo: bigint;
}

/** A part of a key's history. Invariant: `commits` has every commit after `after` and up to `upTo`, by its start. */
interface Passed {
  after: bigint;
  upTo: bigint;
  readonly commits: Map<bigint, bigint>;
}

/** More than the keys of the largest request. */
const maxAnswers = 8_192;

/**
 * Searches long histories for the commits of transactions. The key is latched meanwhile.
 *
 * A search may take longer than its client waits, so the latest answers are kept for the repeated request. And when thousands of writes to one
 * key are repeated, each asks about the same versions. So the questions of a step share one pass, and the commits that it has passed answer
 * those of later steps.
 */
export class CommitSearches {
  readonly #limits: Pick<TransactionLimits, 'passedCommits'>;
  readonly #answers = new Map<string, { readonly upTo: bigint; readonly commit: bigint }>();
  /** By `keyId`. */
  readonly #passed = new Map<string, Passed>();
  /** Invariant: the sum of `sizeOf` over `#passed`, and at most `passedCommits`. */
  #passedSize = 0;

  constructor(limits: Pick<TransactionLimits, 'passedCommits'>) {
    this.#limits = limits;
  }

  /** The commit timestamp, or 0 for none; `undefined` if that takes a search. */
  answer({ keyId, start, upTo }: CommitQuestion): bigint | undefined {
    const known = this.#answers.get(idOf(keyId, start));
    if (known !== undefined && (known.commit > 0n || known.upTo >= upTo)) return known.commit;
    const passed = this.#passed.get(keyId);
    if (passed === undefined) return undefined;
    return passed.commits.get(start) ?? (passed.after <= start && upTo <= passed.upTo ? 0n : undefined);
  }

  /** Searches the records that no earlier search has passed. Afterwards each question has an answer. */
  async search(snapshot: RecordSnapshot, questions: readonly CommitQuestion[]): Promise<void> {
    if (this.#answers.size + questions.length > maxAnswers) this.#answers.clear();
    const byKey = new Map<string, CommitQuestion[]>();
    for (const question of questions) {
      if (this.answer(question) !== undefined) continue;
      byKey.getOrInsert(question.keyId, []).push(question);
    }
    for (const ofKey of byKey.values()) await this.#searchKey(snapshot, ofKey);
  }

  /** Takes in a commit among the older versions of a key, which earlier searches have missed. */
  forget(keyId: string, start: bigint): void {
    this.#answers.delete(idOf(keyId, start));
    this.#takePassed(keyId);
  }

  async #searchKey(snapshot: RecordSnapshot, questions: readonly CommitQuestion[]): Promise<void> {
    const { clusterKey, keyId } = questions[0] as CommitQuestion;
    const { after, upTo } = this.#rangeOf(questions);
    const known = this.#takePassed(keyId);
    const open = new Set(questions.map(({ start }) => start));
    const note = (start: bigint, commit: bigint) => this.#answers.set(idOf(keyId, start), { upTo, commit });
    const extend = async (passed: Passed, end: bigint): Promise<void> => {
      if (open.size === 0 || end <= passed.upTo) return;
      passed.upTo = await passCommits(snapshot, clusterKey, { after: passed.upTo, upTo: end }, (start, commit) => {
        if (open.delete(start)) note(start, commit);
        passed.commits.set(start, commit);
        if (sizeOf(passed) > this.#limits.passedCommits) {
          passed.commits.clear();
          passed.after = commit;
        }
        return open.size === 0 ? 'done' : undefined;
      });
    };
    let passed: Passed = { after, upTo: after, commits: new Map() };
    if (known !== undefined && after <= known.upTo) {
      await extend(passed, earlierOf(known.after, upTo));
      if (passed.after < known.after && passed.upTo === known.after) {
        for (const [start, commit] of passed.commits) known.commits.set(start, commit);
        known.after = passed.after;
      }
      passed = known;
    }
    await extend(passed, upTo);
    for (const start of open) note(start, 0n);
    this.#keepPassed(keyId, passed);
  }

  /** The part of a history in which the commits of some questions may lie. A commit is later than its start. */
  #rangeOf(questions: readonly CommitQuestion[]): TimestampRange {
    const afters = questions.map(({ keyId, start }) =>
      laterOf(start, this.#answers.get(idOf(keyId, start))?.upTo ?? 0n),
    );
    return {
      after: afters.reduce(earlierOf),
      upTo: questions.reduce((latest, { upTo }) => laterOf(latest, upTo), 0n),
    };
  }

  #takePassed(keyId: string): Passed | undefined {
    const passed = this.#passed.get(keyId);
    if (passed !== undefined) this.#passedSize -= sizeOf(passed);
    this.#passed.delete(keyId);
    return passed;
  }

  #keepPassed(keyId: string, passed: Passed): void {
    const { passedCommits } = this.#limits;
    if (sizeOf(passed) > passedCommits) return;
    if (this.#passedSize + sizeOf(passed) > passedCommits) {
      this.#passed.clear();
      this.#passedSize = 0;
    }
    this.#passed.set(keyId, passed);
    this.#passedSize += sizeOf(passed);
  }
}

function idOf(keyId: string, start: bigint): string {
  return `${start} ${keyId}`;
}

/** A key with its name takes about as much memory as this many commits. */
const commitsPerKey = 4;

function sizeOf({ commits }: Passed): number {
  return commits.size + commitsPerKey;
}
