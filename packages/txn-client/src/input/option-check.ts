import { optionChecksWith } from '@flotilla/runtime';
import { TransactionError } from './transaction-error.ts';

/** Makes the check of the options of a call of transactions or snapshots. */
export const optionCheck = optionChecksWith((message) => new TransactionError('invalidArgument', message));
