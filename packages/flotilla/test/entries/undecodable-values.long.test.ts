import { expect, test } from 'vitest';
import { not } from '../../src/index.ts';
import { collect, databases } from '../databases.ts';

const mark = 'd9d9f7';
const paid = { where: { status: 'paid' } };
const refusal = { code: 'invalidArgument', message: expect.stringContaining('cannot decode a value') };

test.for(databases)('%s, a value that cannot be decoded fails the calls that need its fields', async ([, open]) => {
  const db = await open();
  const orders = db.collection<{ status: string; at?: unknown }>('orders', { values: 'structured' });
  const stored = db.collection('orders', { values: 'bytes' });
  await orders.put('a', { status: 'paid', at: Temporal.Now.zonedDateTimeISO('Europe/Paris') });
  // As a program writes it whose Node.js knows a newer time zone.
  const text = ((await stored.get('a')) as Buffer).toString('latin1');
  const unknownZone = Buffer.from(text.replace('Paris', 'Parys'), 'latin1');
  const tooDeep = Buffer.from(`${mark}${'81'.repeat(100_000)}00`, 'hex');
  const tooDeepJson = Buffer.from(`${'['.repeat(100_000)}${2n ** 60n}${']'.repeat(100_000)}`);
  for (const value of [unknownZone, tooDeep, tooDeepJson]) {
    await stored.put('b', value);
    // A repeated query is answered from the column cache.
    for (let round = 0; round < 4; round += 1) await expect(orders.count(paid)).rejects.toMatchObject(refusal);
    await expect(collect(orders.scan(paid))).rejects.toMatchObject(refusal);
    await expect(orders.clear({ where: { status: not('paid') } })).rejects.toMatchObject(refusal);
    expect([await orders.count({ end: 'b', ...paid }), await orders.count()]).toEqual([1, 2]);
  }
  await stored.put('b', unknownZone);
  await expect(orders.patch('b', { set: { status: 'sent' } })).rejects.toMatchObject(refusal);
  await expect(orders.createIndex('status', { on: 'status' })).rejects.toMatchObject(refusal);
  await stored.delete('b');
  await orders.createIndex('status', { on: 'status' });
  await expect(stored.put('b', unknownZone)).rejects.toMatchObject(refusal);
  expect([await orders.count(paid), await orders.by('status').count('paid')]).toEqual([1, 1]);
});

test.for(databases)('%s, bytes that are neither JSON nor structured have no fields', async ([, open]) => {
  const stored = (await open()).collection('mixed', { values: 'bytes' });
  const others = ['', 'ff00', '7b', mark, `${mark}a1`, `${mark}0000`, `${mark}d9ffff00`];
  for (const hex of others) await stored.put(`other ${hex}`, Buffer.from(hex, 'hex'));
  await stored.put('json', Buffer.from('{"status":"paid"}'));
  expect([await stored.count(paid as never), await stored.count()]).toEqual([1, others.length + 1]);
});
