import { nodeFormats } from '@flotilla/engine';
import { metapb } from '@flotilla/protocol';
import { silentLogger } from '@flotilla/runtime';
import { currentVersion, directoryFormatOf, type VersionFields, versionFieldsOf } from '@flotilla/scheduler-client';
import { expect, test, vi } from 'vitest';
import { StoreVersion } from '../src/store-version.ts';

/** A store whose directory has format 4, beside one other store. */
function storeBeside(other: VersionFields) {
  const stores = [versionFieldsOf(4), other].map((fields, place) => metapb.Store.create({ id: place + 1, ...fields }));
  const mark = vi.fn(async (_format: number) => {});
  const version = new StoreVersion({ format: 4, mark }, { getAllStores: async () => stores }, silentLogger);
  return { mark, version };
}

test('the table of versions ends with the format that this release writes', () => {
  expect(directoryFormatOf(currentVersion)).toBe(nodeFormats.latest);
});

test('a directory keeps its format while a store of an earlier release is left', async () => {
  const { mark, version } = storeBeside({ hasCollections: true });
  expect(await version.advance()).toBe(false);
  expect(mark).not.toHaveBeenCalled();
  expect(version.fields).toEqual(versionFieldsOf(4));
});

test('a store claims the new format only once the mark is durable', async () => {
  const { mark, version } = storeBeside(versionFieldsOf(4));
  mark.mockRejectedValueOnce(new Error('the disk is full'));
  await expect(version.advance()).rejects.toThrow('the disk is full');
  expect(version.fields).toEqual(versionFieldsOf(4));
  expect(await version.advance()).toBe(true);
  expect(mark.mock.calls).toEqual([[5], [5]]);
  expect(version.fields).toEqual(versionFieldsOf(5));
});

test('a store that closes while it asks leaves its directory alone', async () => {
  const { mark, version } = storeBeside(versionFieldsOf(4));
  const advanced = version.advance();
  await version.close();
  expect(await advanced).toBe(false);
  expect(mark).not.toHaveBeenCalled();
});
