import type { IncomingMessage } from 'node:http';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { addressOf, storageHeadersOf } from '../src/target/s3-access.ts';
import { S3Target } from '../src/target/s3-target.ts';
import { type Answer, place, refusal, serve } from './s3-servers.ts';

const { signal } = new AbortController();
const credentials = { AWS_ACCESS_KEY_ID: 'the-id', AWS_SECRET_ACCESS_KEY: 'secret', AWS_SESSION_TOKEN: 'the-token' };
const file = Buffer.from('content');

/** A target whose server gives these answers, one after the other. The target's pauses are noted, and take no time. */
async function targetWith(variables: Record<string, string>, ...answers: Answer[]) {
  const requests: IncomingMessage[] = [];
  const pauses: number[] = [];
  const url = await serve((request) => answers[requests.push(request) - 1] ?? { status: 500 });
  const system = createSystemRuntime({ logger: silentLogger });
  const timers = Object.assign(Object.create(system.timers), {
    after: system.timers.after.bind(system.timers),
    sleep: async (ms: number) => void pauses.push(ms),
  });
  const environment = { ...credentials, AWS_ENDPOINT_URL: url, ...variables };
  return { pauses, requests, target: new S3Target(place, environment, { ...system, timers }) };
}

const targetOf = (...answers: Answer[]) => targetWith({}, ...answers);

test('a file is created only if its name is free', async () => {
  const { requests, target } = await targetOf({ status: 200 }, refusal(412, 'PreconditionFailed'));
  expect(await target.create('one', file, signal)).toBe(true);
  expect(await target.create('one', file, signal)).toBe(false);
  expect(requests[0]).toMatchObject({ url: '/bucket/a%26b/one', headers: { 'if-none-match': '*' } });
});

test('a file comes with the digest that a bucket with Object Lock demands', async () => {
  const { requests, target } = await targetOf({ status: 200 });
  await target.create('one', file, signal);
  expect(requests[0]?.headers['content-md5']).toBe('mgNkuembtIDdJeHwKEyFVQ==');
});

test('an error within an answer of 200 is no success', async () => {
  const late = { status: 200, body: `<?xml version="1.0"?>\n  ${refusal(200, 'InternalError').body}` };
  const { target } = await targetOf(late, late, late);
  const failure = { code: 'archiveUnavailable', message: expect.stringContaining('200 InternalError') };
  await expect(target.create('one', file, signal)).rejects.toMatchObject(failure);
  await expect(target.remove('one', signal)).rejects.toMatchObject(failure);
  await expect(target.list('changes/', '', signal)).rejects.toMatchObject(failure);
});

test.each([
  [503, 'SlowDown', 'archiveUnavailable'],
  [409, 'ConditionalRequestConflict', 'archiveUnavailable'],
  [429, 'TooManyRequests', 'archiveUnavailable'],
  [400, 'BadDigest', 'archiveUnavailable'],
  [307, 'TemporaryRedirect', 'archiveUnavailable'],
  [403, 'InvalidToken', 'archiveDenied'],
  [404, 'NoSuchBucket', 'archiveDenied'],
  [501, 'NotImplemented', 'invalidSetting'],
])('%i %s is %s, and its message has no credentials', async (status, name, code) => {
  const { target } = await targetOf(refusal(status, name));
  const error = await target.create('one', file, signal).catch((thrown) => thrown);
  expect(error).toMatchObject({ code, message: expect.stringContaining(`${status} ${name}`) });
  expect(error.message).not.toMatch(/the-id|the-token/);
});

test.each([
  { status: 501 },
  refusal(400, 'NotImplemented'),
  { status: 400, body: '<Error><Code>InvalidArgument</Code><ArgumentName>If-None-Match</ArgumentName></Error>' },
])('the answer %j to a write tells of a server without conditional writes', async (answer) => {
  const { target } = await targetOf(answer);
  await expect(target.create('one', file, signal)).rejects.toMatchObject({
    code: 'invalidSetting',
    message: expect.stringContaining('does not support conditional writes (If-None-Match)'),
  });
});

test('a refusal that merely lists the signed headers does not blame conditional writes', async () => {
  const body = '<Error><Code>SignatureDoesNotMatch</Code><CanonicalRequest>if-none-match:*</CanonicalRequest></Error>';
  const { target } = await targetOf({ status: 403, body });
  await expect(target.create('one', file, signal)).rejects.toMatchObject({ code: 'archiveDenied' });
});

test('a second write to a name waits a second for a server that takes no more', async () => {
  const tooMany = refusal(429, 'TooManyRequests');
  const { pauses, target } = await targetOf(
    { status: 200 },
    tooMany,
    refusal(412, 'PreconditionFailed'),
    tooMany,
    tooMany,
  );
  await target.create('one', file, signal);
  expect(await target.create('one', file, signal)).toBe(false);
  expect(pauses).toEqual([1_100]);
  await expect(target.remove('one', signal)).rejects.toMatchObject({ code: 'archiveUnavailable' });
});

test("requests are signed by the server's clock once the server has refused this machine's", async () => {
  const skewed = { ...refusal(403, 'RequestTimeTooSkewed'), headers: { date: 'Wed, 01 Jan 2020 12:30:00 GMT' } };
  const { requests, target } = await targetOf(skewed, { status: 200 }, skewed);
  expect(await target.create('one', file, signal)).toBe(true);
  await expect(target.read('one', signal)).rejects.toThrow(/403 RequestTimeTooSkewed/);
  const isCorrected = requests.map(({ headers }) => String(headers['x-amz-date']).startsWith('20200101T12'));
  expect(isCorrected).toEqual([false, true, true]);
});

test('only writes ask for a KMS key and a class of storage', async () => {
  const variables = { AWS_S3_SSE_KMS_KEY_ID: 'alias/shop', AWS_S3_STORAGE_CLASS: 'STANDARD_IA' };
  const { requests, target } = await targetWith(variables, { status: 200 }, { status: 200 }, { status: 501 });
  await target.create('one', file, signal);
  await target.read('one', signal);
  expect(requests[0]?.headers).toMatchObject({
    'x-amz-server-side-encryption': 'aws:kms',
    'x-amz-server-side-encryption-aws-kms-key-id': 'alias/shop',
    'x-amz-storage-class': 'STANDARD_IA',
  });
  expect(Object.keys(requests[1]?.headers ?? {}).join()).not.toMatch(/encryption|storage/);
  await expect(target.create('two', file, signal)).rejects.toThrow(/, or x-amz-server-side-encryption/);
  expect(() => storageHeadersOf({ AWS_S3_STORAGE_CLASS: 'GLACIER' })).toThrow(/read at once/);
  expect(() => storageHeadersOf({ ...variables, AWS_S3_SERVER_SIDE_ENCRYPTION: 'AES256' })).toThrow(/takes no/);
});

test('a missing bucket is not taken for a missing file', async () => {
  const { target } = await targetOf(refusal(404, 'NoSuchKey'), refusal(404, 'NoSuchBucket'));
  expect(await target.read('one', signal)).toBeUndefined();
  await expect(target.read('one', signal)).rejects.toMatchObject({ code: 'archiveDenied' });
});

test('a redirect is not followed, and tells the region', async () => {
  const headers = { location: '/elsewhere', 'x-amz-bucket-region': 'eu-west-1' };
  const { requests, target } = await targetOf({ status: 307, headers });
  await expect(target.read('one', signal)).rejects.toThrow(/set AWS_REGION to eu-west-1$/);
  expect(requests).toHaveLength(1);
});

test('a listing goes on behind an empty page, one that is cut off may be tried again, and a web page is refused', async () => {
  const page = (content: string): Answer => ({ status: 200, body: `<ListBucketResult>${content}</ListBucketResult>` });
  const { requests, target } = await targetOf(
    page('<IsTruncated>true</IsTruncated><NextContinuationToken>next</NextContinuationToken>'),
    page('<Key>a&amp;b/changes/2</Key><IsTruncated>false</IsTruncated>'),
    { status: 200, body: '<ListBucketResult>' },
    { status: 200, body: '<!doctype html><html></html>' },
  );
  expect(await target.list('changes/', 'changes/1', signal)).toEqual({ names: ['changes/2'], hasMore: false });
  expect(requests[1]?.url).toContain('continuation-token=next');
  await expect(target.list('changes/', '', signal)).rejects.toMatchObject({ code: 'archiveUnavailable' });
  await expect(target.list('changes/', '', signal)).rejects.toMatchObject({ code: 'archiveDenied' });
});

test('the address of a bucket comes from the variables', () => {
  expect(addressOf('shop', { AWS_REGION: 'eu-west-1' }).base).toBe('https://shop.s3.eu-west-1.amazonaws.com');
  expect(addressOf('my.shop', {}).base).toBe('https://s3.us-east-1.amazonaws.com/my.shop');
  expect(() => addressOf('shop--euw1-az1--x-s3', {})).toThrow(/general purpose bucket/);
  expect(() => addressOf('shop', { AWS_REGION: 'example.org/' })).toThrow(/name of a region/);
  expect(() => addressOf('shop', { AWS_ENDPOINT_URL: 'http://me:secret@127.0.0.1' })).toThrow(/without credentials/);
});

test('the name of a bucket goes into the host or into the path, as a variable says', () => {
  const baseOf = (style: string, url = '') =>
    addressOf('shop', { AWS_S3_ADDRESSING_STYLE: style, AWS_ENDPOINT_URL: url }).base;
  expect(baseOf('virtual', 'https://s3.example.org:9000/')).toBe('https://shop.s3.example.org:9000');
  expect(baseOf('auto', 'https://s3.example.org')).toBe('https://s3.example.org/shop');
  expect(baseOf('path')).toBe('https://s3.us-east-1.amazonaws.com/shop');
  expect(() => baseOf('virtual', 'http://[::1]:9000')).toThrow(/not an IP address/);
  expect(() => baseOf('host')).toThrow(/one of path, virtual, auto/);
});
