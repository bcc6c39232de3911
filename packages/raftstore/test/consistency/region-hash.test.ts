import { dataKey, MemoryEngine } from '@flotilla/engine';
import { metapb } from '@flotilla/protocol';
import { describe, expect, it } from 'vitest';
import { hashRegion } from '../../src/consistency/region-hash.ts';

const peer = metapb.Peer.create({ id: 1, storeId: 1 });
const regionOf = (id: number, fields: Partial<metapb.Region> = {}) =>
  metapb.Region.create({ id, peers: [peer], regionEpoch: { confVer: 1, version: 1 }, ...fields });

async function engineWith(pairs: readonly (readonly [string, string])[], family: 'default' | 'lock' = 'default') {
  const engine = new MemoryEngine();
  const batch = engine.batch();
  for (const [key, value] of pairs) batch.put(dataKey(family, Buffer.from(key)), Buffer.from(value));
  await engine.write(batch, { sync: false });
  return engine;
}

describe('the hash of a region', () => {
  const hash = async (engine: MemoryEngine, region = regionOf(1)) =>
    Buffer.from(await hashRegion(engine, region, new AbortController().signal)).toString('hex');

  it('tells apart what differs anywhere, and nothing else', async () => {
    const base = await hash(await engineWith([['ab', 'c']]));
    expect(await hash(await engineWith([['ab', 'c']]))).toBe(base);
    const others = [
      await hash(await engineWith([['a', 'bc']])),
      await hash(await engineWith([['ab', 'd']])),
      await hash(await engineWith([['ab', '']])),
      await hash(await engineWith([['ab', 'c']], 'lock')),
      await hash(await engineWith([])),
      await hash(await engineWith([['ab', 'c']]), regionOf(1, { endKey: Buffer.from('z') })),
      await hash(await engineWith([['ab', 'c']]), regionOf(1, { regionEpoch: { confVer: 2, version: 1 } })),
    ];
    expect(new Set([base, ...others]).size).toBe(others.length + 1);
    const peers = [peer, metapb.Peer.create({ id: 2, storeId: 2 })];
    const engine = await engineWith([]);
    expect(await hash(engine, regionOf(1, { peers }))).toBe(
      await hash(engine, regionOf(1, { peers: peers.reverse() })),
    );
  });

  it('covers the region alone, to its last pair', async () => {
    const pairs = Array.from({ length: 2_000 }, (_, number) => [`k${1_000 + number}`, 'v'] as const);
    const region = regionOf(1, { startKey: Buffer.from('k1000'), endKey: Buffer.from('k2500') });
    const base = await hash(await engineWith(pairs), region);
    expect(await hash(await engineWith([...pairs, ['k2500', 'x'], ['a', 'x']]), region)).toBe(base);
    expect(await hash(await engineWith([...pairs, ['k2499', 'x']]), region)).not.toBe(base);
  });
});
