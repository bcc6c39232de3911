import { metapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { SchedulerError } from '@flotilla/scheduler-client';
import { expect, test, vi } from 'vitest';
import { CallTime } from '../src/call-time.ts';
import { collectionSupport } from '../src/collection-support.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
const timeOf = (timeoutMs: number) => new CallTime({ config: { timeoutMs }, runtime });
const unfounded = new SchedulerError('notBootstrapped', 'the cluster is not bootstrapped');

test('a cluster that is being founded is waited for, but not beyond the timeout', async () => {
  const getAllStores = vi.fn(async () => [metapb.Store.create({ id: 1, hasCollections: true })]);
  getAllStores.mockRejectedValueOnce(unfounded).mockRejectedValueOnce(unfounded);
  await collectionSupport({ getAllStores })(timeOf(200_000));
  expect(getAllStores).toHaveBeenCalledTimes(3);
  getAllStores.mockRejectedValue(unfounded);
  await expect(collectionSupport({ getAllStores })(timeOf(1))).rejects.toMatchObject({ cause: unfounded });
});
