import { collectionPrefix } from '@flotilla/region';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { CallTime, KeyTable, maxReadsUnderWay, resolveTransactionConfig } from '@flotilla/txn-client';
import { entryValue } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { IndexMaintainer } from '../src/indexes/index-maintainer.ts';

test("a program's reader without getPairs gets a bounded number of reads at once, each with a time of its own", async () => {
  const maintainer = new IndexMaintainer(() => expect.fail('the maintainer needs no client'));
  const index = { id: '1', name: 'email', on: ['email'], unique: true, isReady: true, keys: 'text' } as const;
  maintainer.note('users', { generation: '1', indexes: [index], dropped: [], failures: [] });
  const config = resolveTransactionConfig({});
  const writes = new KeyTable(config);
  for (let email = 0; email < 300; email += 1) {
    const key = Buffer.concat([collectionPrefix('users'), Buffer.from(`${email}`)]);
    writes.set(key, entryValue(JSON.stringify({ email }), undefined));
  }
  const times = new Set<CallTime>();
  let [underWay, most] = [0, 0];
  const getPair = async (_key: Uint8Array, time: CallTime): Promise<undefined> => {
    times.add(time);
    most = Math.max(most, ++underWay);
    await new Promise(setImmediate);
    underWay -= 1;
  };
  const basis = { reader: { getPair }, preconditions: undefined };
  const runtime = createSystemRuntime({ logger: silentLogger });
  await maintainer.addRows(writes, () => basis, new CallTime({ config, runtime }));
  expect([writes.size, times.size, most]).toEqual([600, 600, maxReadsUnderWay]);
});
