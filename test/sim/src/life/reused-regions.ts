// A restored cluster gives out the ids and epochs of its predecessor again. The drawn lives seldom use one for another range, and stores refuse
// a key that their region lacks. A scan from a key that both regions hold is answered, though, and would skip the keys between their ends.
import { isKeyInRegion } from '@flotilla/region';
import { headerOf, splitCommand } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { describeFailure, ViolationError } from '../violation-error.ts';
import { SimulatedDriver } from './simulated-driver.ts';

const keys = ['a', 'm', 'z'];
const restMs = 5_000;
const limitMs = 600_000;

/** Lets a client scan a cluster, and then its restored successor, which is split elsewhere. Resolves with a violation, if there is one. */
export function scanReusedRegions(seed: number): Promise<string | undefined> {
  const driver = new SimulatedDriver(seed);
  return driver.cluster.run(play(driver), limitMs).then(() => undefined, describeFailure);
}

async function play(driver: SimulatedDriver): Promise<void> {
  const client = driver.cluster.createTransactionClient('scanning');
  const scanAll = async (when: string): Promise<void> => {
    const found: string[] = [];
    for await (const { key } of (await client.snapshot()).scan({})) found.push(Buffer.from(key).toString());
    if (found.join() !== keys.join()) throw new ViolationError(`${when}, a scan finds ${found} instead of ${keys}`);
  };
  const restoreAndSplit = async (key: string): Promise<void> => {
    await driver.stop([0], 'kill');
    await driver.restore([0]);
    await driver.sleep(restMs);
    await split(driver, clusterKeyOf(Buffer.from(key)));
    await driver.sleep(restMs);
  };
  await driver.start([0], [0]);
  await client.transaction(async (tx) => {
    for (const key of keys) tx.put(key, key);
  });
  await driver.backUp([0]);
  // Two clusters from one backup count their ids and epochs alike.
  for (const key of ['x', 'c']) {
    await restoreAndSplit(key);
    await scanAll(`in a restored cluster that is split at ${key}`);
  }
}

async function split({ cluster, scheduler }: SimulatedDriver, key: Uint8Array): Promise<void> {
  const region = scheduler.regions().find((view) => isKeyInRegion(key, view.region))?.region;
  if (region === undefined) throw new ViolationError('a cluster at rest has no region for a key');
  const { newRegionId, newPeerIds } = await scheduler.askSplit(region, 1);
  const store = cluster.leader(region.id)?.store;
  const result = await store?.execute(splitCommand(headerOf(region), key, newRegionId, newPeerIds));
  if (result === undefined || result.response.header?.error !== undefined)
    throw new ViolationError(`a cluster at rest has not split region ${region.id}`);
}
