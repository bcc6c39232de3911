import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { checkedRemoteSettings, placeOf } from '../src/archive-settings.ts';

const dataDirectory = resolve('/srv/data');

test.each([
  ['no name', { url: '' }],
  ['another scheme', { url: 'https://127.0.0.1/bucket' }],
  ['one slash', { url: 's3:/bucket/shop' }],
  ['a bucket that would change the host', { url: 's3://me:secret@bucket/shop' }],
  ['a prefix that leaves its bucket', { url: 's3://bucket/../other' }],
  ['a control character', { url: 's3://bucket/a\nb' }],
  ['a relative directory', { url: 'archive' }],
  ['a relative key file', { keyFile: 'archive.key' }],
  ['a directory in that of the database', { url: resolve(dataDirectory, 'archive') }],
  ['no time to keep', { keepMs: 0 }],
  ['an interval beyond the lifetime of old versions', { intervalMs: 3_600_000 }],
])('a node refuses %s', (_, change) => {
  const settings = { url: 's3://bucket/shop', keepMs: 60_000, keyFile: undefined };
  expect(checkedRemoteSettings(settings, dataDirectory)).toMatchObject(settings);
  expect(() => checkedRemoteSettings({ ...settings, ...change }, dataDirectory)).toThrow(
    expect.objectContaining({ code: 'invalidSetting', message: expect.not.stringContaining('secret') }),
  );
});

test('a slash at the end names the same archive', () => {
  expect(placeOf('s3://bucket/shop/')).toEqual(placeOf('s3://bucket/shop'));
});
