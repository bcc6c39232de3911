import { once } from 'node:events';
import {
  Client,
  type ClientOptions,
  compressionAlgorithms,
  credentials,
  Metadata,
  type StatusObject,
  status,
} from '@grpc/grpc-js';
import { describe, expect, onTestFinished, test } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { echo, servers } from './echo-service.ts';

// To a client of grpc-js our server has to behave as the server of grpc-js does, so each case runs on both.

function clientOf(address: string, options: ClientOptions = {}): Client {
  const client = new Client(address, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1, ...options });
  onTestFinished(() => client.close());
  return client;
}

function ask(client: Client, request: string | Buffer, metadata = new Metadata(), options = {}) {
  const { path, responseDeserialize } = echo.single;
  return new Promise((resolve) => {
    const told: Record<string, unknown> = {};
    const call = client.makeUnaryRequest(
      path,
      Buffer.from,
      responseDeserialize,
      request,
      metadata,
      options,
      (_, text) => {
        told['text'] = text;
      },
    );
    call.on('status', ({ code, details, metadata }) =>
      resolve({ ...told, code, details, trailers: metadata.getMap() }),
    );
  });
}

describe.each(servers)('on the server of %s', (_name, serve) => {
  test('a single call is answered, or fails with its status and trailers', async () => {
    const client = clientOf((await serve()).address);
    const long = 'ü'.repeat(1_500_000);
    expect(await ask(client, long)).toMatchObject({ code: status.OK, text: long });
    const refusal = { code: status.FAILED_PRECONDITION, details: 'kein Schlüssel: 100%', trailers: { why: 'gone' } };
    expect(await ask(client, 'fail')).toMatchObject(refusal);
    expect(await ask(client, 'x'.repeat(5_000_000))).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
  });

  test.each(['gzip', 'deflate'] as const)(
    'a request may be compressed by %s, but not beyond the limit',
    async (name) => {
      const client = clientOf((await serve()).address, {
        'grpc.default_compression_algorithm': compressionAlgorithms[name],
      });
      expect(await ask(client, 'a'.repeat(100_000))).toMatchObject({ text: 'a'.repeat(100_000) });
      expect(await ask(client, 'a'.repeat(5_000_000))).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
      const { path, requestSerialize, responseDeserialize } = echo.each;
      const call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
      call.end('streamed');
      expect(await call.toArray()).toEqual(['streamed']);
    },
  );

  test('a handler hears that its call has passed its deadline', async () => {
    const seen: string[] = [];
    const client = clientOf((await serve(seen)).address);
    await ask(client, 'connected');
    const ended = await ask(client, 'hang', new Metadata(), { deadline: Date.now() + 1_000 });
    expect(ended).toMatchObject({ code: status.DEADLINE_EXCEEDED });
    await until(() => seen.includes('cancelled') || !seen.includes('hang'));
  });

  test('a stream of requests is read in order, whatever its size', async () => {
    const { path, requestSerialize, responseDeserialize } = echo.join;
    const client = clientOf((await serve()).address);
    const parts = Array.from({ length: 3_000 }, (_, at) => String(at).repeat(at % 300));
    const joined = await new Promise((resolve) => {
      const call = client.makeClientStreamRequest(path, requestSerialize, responseDeserialize, (error, text) =>
        resolve(error ?? text),
      );
      for (const part of parts) call.write(part);
      call.end();
    });
    expect(joined).toBe(parts.join(''));
  });

  test.each([
    ['abc', { code: status.OK }],
    ['fail', { code: status.FAILED_PRECONDITION, trailers: { why: 'gone' } }],
  ])('a stream of answers to %s ends behind all that was written', async (request, end) => {
    const { path, requestSerialize, responseDeserialize } = echo.spell;
    const call = clientOf((await serve()).address).makeServerStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
    );
    const letters: string[] = [];
    call.on('data', (letter) => letters.push(letter)).on('error', () => {});
    const { code, metadata } = await new Promise<StatusObject>((resolve) => call.on('status', resolve));
    expect({ code, trailers: metadata.getMap() }).toMatchObject(end);
    await until(() => letters.length === request.length);
    expect(letters.join('')).toBe(request);
  });

  test('a handler that has paused holds its caller back, and no other call', async () => {
    const { path, requestSerialize, responseDeserialize } = echo.each;
    const client = clientOf((await serve()).address);
    const call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize).on('error', () => {});
    call.write('first');
    await once(call, 'data');
    call.write('stop reading');
    let taken = 0;
    for (let count = 0; count < 200; count += 1) call.write('x'.repeat(100_000), () => (taken += 1));
    for (let count = 0; count < 100; count += 1) expect(await ask(client, 'other')).toMatchObject({ text: 'other' });
    expect(taken).toBeLessThan(40);
    call.cancel();
  });
});
