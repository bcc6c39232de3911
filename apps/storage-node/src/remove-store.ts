import { flotillapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';

/** Asks the scheduler to remove a store permanently, as `flotilla store remove` does. @throws {SchedulerError}. */
export async function removeStore(
  endpoints: readonly string[],
  storeId: number,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<void> {
  await using operators = await OperatorClient.connect({ endpoints, runtime, signal });
  await operators.changeStoreState(storeId, flotillapb.StoreStateChange.RemoveStore, signal);
}
