import type { CallOptions } from '@flotilla/client';
import type { AdmissionErrors, AdmittedCall, CallKind } from '@flotilla/client/routing';
import { TransactionError, toTransactionError } from '../input/transaction-error.ts';
import { CallTime } from '../time/call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';

/** The errors of calls that end before they have begun. */
export const admissionErrors: AdmissionErrors = {
  timeout: (message) => new TransactionError('unavailable', message),
  cancelled: (cause) => new TransactionError('cancelled', 'the caller gave up', { cause }),
  closed: () => new TransactionError('closed', 'the client is closed'),
  overloaded: toTransactionError,
};

/**
 * Runs a call of the program once the client has room for it. Only a call that holds no lock may ask for this. `work` gets the call's
 * time, which includes the wait. That object is made only then, so that the waiting calls of a burst take little memory.
 *
 * @throws {TransactionError} with code `unavailable`, `cancelled` or `closed` if the call ends before `work` has begun.
 */
export function admit<Result>(
  deps: Pick<ClientDependencies, 'config' | 'requests' | 'runtime'>,
  limits: CallOptions | undefined,
  weight: number,
  work: (time: CallTime, call: AdmittedCall) => Promise<Result>,
  kind?: CallKind,
): Promise<Result> {
  const signal = limits?.signal;
  const timeoutMs = limits?.timeoutMs;
  return deps.requests.admission.run(
    weight,
    { signal, timeoutMs: timeoutMs || deps.config.timeoutMs },
    admissionErrors,
    (call) => {
      const time = new CallTime(deps, { signal, timeoutMs }, undefined, call.sinceMs);
      call.explainer = time;
      return work(time, call);
    },
    kind,
  );
}
