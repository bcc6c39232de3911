import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { addressOf } from '../src/target/s3-access.ts';
import { S3Target } from '../src/target/s3-target.ts';

interface Answer {
  readonly status: number;
  readonly body?: string;
  readonly headers?: Record<string, string>;
}

const { signal } = new AbortController();
const credentials = { AWS_ACCESS_KEY_ID: 'the-id', AWS_SECRET_ACCESS_KEY: 'secret', AWS_SESSION_TOKEN: 'the-token' };
const file = Buffer.from('content');

/** A target whose server gives these answers, one after the other. */
async function targetOf(...answers: Answer[]) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    const { body, headers, status } = answers[requests.push(request) - 1] ?? { status: 500 };
    request.resume().on('end', () => response.writeHead(status, headers).end(body));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const environment = {
    ...credentials,
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  };
  const place = { type: 's3', url: 's3://bucket/a&b', bucket: 'bucket', prefix: 'a&b/' } as const;
  return { requests, target: new S3Target(place, environment, createSystemRuntime({ logger: silentLogger })) };
}

function refusal(status: number, code: string): Answer {
  return { status, body: `<Error><Code>${code}</Code><Message>the-id the-token</Message></Error>` };
}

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
