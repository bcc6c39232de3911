import { optionChecksWith } from '@flotilla/runtime/internal';
import { ValidationError } from './coordination-error.ts';

/** Makes the check of the options of a call that rejects with a `CoordinationError`. */
export const optionCheck = optionChecksWith((message) => new ValidationError(message));
