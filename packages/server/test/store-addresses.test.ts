import { metapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { StoreAddresses } from '../src/transport/store-addresses.ts';

const { signal } = new AbortController();
const storeAt = (address: string) => metapb.Store.create({ id: 4, address });

async function addressesWith(getStore: () => Promise<metapb.Store>): Promise<StoreAddresses> {
  const scheduler = { getStore, getAllStores: async () => [storeAt('127.0.0.1:4')] };
  const addresses = new StoreAddresses(scheduler, createSystemRuntime({ logger: silentLogger }));
  onTestFinished(() => addresses.close());
  await addresses.follow(60_000);
  return addresses;
}

test('a store that was never dialled is found while the scheduler is gone, or hangs', async () => {
  const gone = await addressesWith(() => Promise.reject(new Error('no scheduler')));
  expect(await gone.resolve(4, signal)).toBe('127.0.0.1:4');
  await expect(gone.resolve(5, signal)).rejects.toThrow('no scheduler');
  const hanging = await addressesWith(() => new Promise(() => {}));
  expect(await hanging.resolve(4, signal)).toBe('127.0.0.1:4');
});

test.each([
  ['127.0.0.1:5', '127.0.0.1:5'],
  ['', undefined],
])('the answer %j of the scheduler replaces the known address', async (reported, expected) => {
  const addresses = await addressesWith(async () => storeAt(reported));
  expect(await addresses.resolve(4, signal)).toBe(expected);
});
