import { dataKey, dataRange, type Engine, userKey } from '@flotilla/engine';
import { toBackupLayout } from '../src/index.ts';

/** Rewrites a database as releases before 0.4 stored it. A store that has used the database must not go on. */
export async function rewriteInFormerLayout(engine: Engine): Promise<void> {
  const batch = engine.batch();
  for (const own of ['write', 'history'] as const) {
    const stored = await engine.scan(dataRange(own, Buffer.of(), Buffer.of()));
    if (own === 'history') for (const { key } of stored) batch.delete(key);
    const records = stored.map(({ key, value }) => ({ key: userKey(own, key), value }));
    const { family, pairs } = toBackupLayout({ family: own, pairs: records });
    for (const { key, value } of pairs) batch.put(dataKey(family, key), value);
  }
  await engine.write(batch, { sync: false });
}
