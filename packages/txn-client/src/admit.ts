import type { AdmissionErrors, AdmittedCall } from '@flotilla/client/routing';
import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import { TransactionError } from './transaction-error.ts';

const errors: AdmissionErrors = {
  timeout: (message) => new TransactionError('unavailable', message),
  cancelled: (cause) => new TransactionError('cancelled', 'the caller gave up', { cause }),
  closed: () => new TransactionError('closed', 'the client is closed'),
};

/**
 * Runs a call of the program once the client has room for it. Only the outermost step of a call may ask for this.
 *
 * @throws {TransactionError} with code `unavailable`, `cancelled` or `closed` if the call ends before `work` has begun.
 */
export function admit<Result>(
  deps: Pick<ClientDependencies, 'requests'>,
  time: CallTime,
  weight: number,
  work: (call: AdmittedCall) => Promise<Result>,
): Promise<Result> {
  return deps.requests.admission.run(weight, time.options, errors, work);
}
