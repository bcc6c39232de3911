import { flotillapb, metapb } from '@flotilla/protocol';
import { expect, it } from 'vitest';
import { RegionReader } from '../src/region-reader.ts';

const encoded = (id: number, approximateSize: number): Uint8Array => {
  const region = metapb.Region.create({ id, startKey: Buffer.from([0, 255, id]) });
  return flotillapb.RegionInfo.encode(flotillapb.RegionInfo.create({ region, approximateSize }));
};

it('gives out the same object for a region that is as it was in the list before, and only then', () => {
  const reader = new RegionReader();
  const list = (...regions: readonly Uint8Array[]): flotillapb.RegionInfo[] => {
    reader.begin();
    return regions.map((bytes) => reader.read(bytes));
  };
  const [one, two] = list(encoded(1, 5), encoded(2, 5));
  expect(one).toEqual(flotillapb.RegionInfo.decode(encoded(1, 5)));
  const next = list(encoded(1, 5), encoded(2, 6));
  expect(next[0]).toBe(one);
  expect(next[1]).not.toBe(two);
  expect(next[1]?.approximateSize).toBe(6);
  list(encoded(2, 6));
  expect(list(encoded(1, 5))[0]).not.toBe(one);
});

it('reuses the bounds of a region until its epoch changes, and keeps no view of an answer', () => {
  const reader = new RegionReader();
  const list = (version: number, approximateSize: number): flotillapb.RegionInfo => {
    const region = metapb.Region.create({ id: 1, endKey: Buffer.of(version), regionEpoch: { version, confVer: 1 } });
    const bytes = flotillapb.RegionInfo.encode(flotillapb.RegionInfo.create({ region, approximateSize }));
    reader.begin();
    const info = reader.read(bytes);
    bytes.fill(0);
    expect([info.region?.endKey[0], info.approximateSize]).toEqual([version, approximateSize]);
    return info;
  };
  const first = list(1, 10);
  expect(list(1, 20).region).toBe(first.region);
  expect(list(2, 5).region).not.toBe(first.region);
});
