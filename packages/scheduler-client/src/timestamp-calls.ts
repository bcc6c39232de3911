import type { SchedulerClient } from './scheduler-client.ts';
import { SchedulerError } from './scheduler-error.ts';

/** The optional calls of a `SchedulerClient`, which only transactions and backups need. */
export type TimestampCalls = Required<
  Pick<SchedulerClient, 'allocateTimestamps' | 'getGcSafePoint' | 'updateGcSafePoint'>
>;

/** The timestamp calls of `client`. A call that the client does not implement rejects with the code `impossible`. */
export function timestampCallsOf(client: Partial<TimestampCalls>): TimestampCalls {
  return {
    allocateTimestamps: (...args) => client.allocateTimestamps?.(...args) ?? missing('allocateTimestamps'),
    getGcSafePoint: (...args) => client.getGcSafePoint?.(...args) ?? missing('getGcSafePoint'),
    updateGcSafePoint: (...args) => client.updateGcSafePoint?.(...args) ?? missing('updateGcSafePoint'),
  };
}

async function missing(call: keyof TimestampCalls): Promise<never> {
  throw new SchedulerError('impossible', `transactions need a scheduler client that implements ${call}`);
}
