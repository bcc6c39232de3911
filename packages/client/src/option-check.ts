import { optionChecksWith } from '@flotilla/runtime';
import { InvalidArgumentError } from './client-error.ts';

/** Makes the check of the options of a call that rejects with a `ClientError`. */
export const optionCheck = optionChecksWith((message) => new InvalidArgumentError(message));
