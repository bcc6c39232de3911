import type { IndexUpkeep, KeptSchemaVersions } from '../client/client-dependencies.ts';
import { TransactionError, toTransactionError } from '../input/transaction-error.ts';
import type { CallTime } from '../time/call-time.ts';

/** A commit learns of the indexes of one collection from each refusal. */
const maxRefusals = 1_024;

/** Whether a transaction's writes have the rows of their indexes. A store's refusal may tell of indexes that the client did not know. */
export class CommitRows {
  /** Set once the rows are among the writes. */
  schemaVersions: KeptSchemaVersions | undefined;
  /** Whether the rows of such indexes are still to be added. No prewrite may be sent until they are. */
  areMissing = false;
  readonly #indexes: IndexUpkeep;
  /** Whether rows were added after a prewrite that may have left locks. The primary lock may then lack them in its list of keys. */
  areLate = false;
  #refusals = 0;

  constructor(indexes: IndexUpkeep) {
    this.#indexes = indexes;
  }

  /**
   * The error with which a commit ends; `undefined` if the commit has met indexes that the client did not know, and goes on with their
   * rows. A transaction that is ended by hand could not be run again, and a program's first write should not need two runs.
   */
  async failureOf(
    cause: unknown,
    run: { readonly restsOnPreconditions: boolean; readonly isRepeatable: boolean },
    time: CallTime,
  ): Promise<TransactionError | undefined> {
    try {
      if (!(await this.#indexes.learnFrom(cause, time))) return toTransactionError(cause);
    } catch (error) {
      return time.explain(error);
    }
    // A new run leaves no rows of a dropped index behind.
    const runsAgain = run.restsOnPreconditions || (this.schemaVersions !== undefined && run.isRepeatable);
    if (runsAgain || this.#refusals === maxRefusals)
      return new TransactionError('conflict', 'the indexes of a collection have changed');
    this.#refusals += 1;
    this.areLate = true;
    this.schemaVersions = undefined;
    this.areMissing = true;
    return undefined;
  }
}
