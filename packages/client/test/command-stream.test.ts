import { kvrpcpb, type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import { status } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import type { CommandStream } from '../src/command-stream.ts';
import { answer, start } from './command-server.ts';
import { bytes } from './test-client.ts';

const { rawGet, rawScan } = tinykvpb.TinyKv;
const never = new AbortController().signal;

function get(stream: CommandStream, key: string, signal: AbortSignal = never, timeoutMs?: number) {
  const outcome = stream.send(rawGet, kvrpcpb.RawGetRequest.create({ key: bytes(key) }), { signal, timeoutMs });
  if (outcome === undefined) throw new Error('the stream takes gets');
  return outcome;
}

it('sends what is asked in one turn as one message, and matches answers that come in any order', async () => {
  const { stream, calls, batches } = await start();
  const outcomes = Promise.all(['a', 'b', 'c'].map((key) => get(stream, key)));
  await until(() => batches.length > 0);
  const [batch = []] = batches;
  expect(batch.map(({ request }) => Buffer.from(rawGet.requestDeserialize(request as Buffer).key).toString())).toEqual([
    'a',
    'b',
    'c',
  ]);
  calls[0]?.write({ answers: [answer(batch[2]!, 'C'), answer(batch[0]!, 'A')], isDraining: false });
  calls[0]?.write({ answers: [answer(batch[1]!, 'B')], isDraining: false });
  const values = (await outcomes).map((outcome) => {
    if (outcome === 'unsupported' || outcome.type !== 'answered') throw new Error('not answered');
    return Buffer.from(outcome.response.value).toString();
  });
  expect(values).toEqual(['A', 'B', 'C']);
});

it('takes only the methods that may travel this way', async () => {
  const { stream } = await start();
  const scan = kvrpcpb.RawScanRequest.create();
  expect(
    stream.send(rawScan as MethodDefinition<unknown, unknown>, scan, { signal: never, timeoutMs: 1 }),
  ).toBeUndefined();
});

it('finds out that a server does not offer it, and asks no more', async () => {
  const { stream } = await start(false);
  expect(await Promise.all([get(stream, 'a'), get(stream, 'b')])).toEqual(['unsupported', 'unsupported']);
  expect(stream.send(rawGet, kvrpcpb.RawGetRequest.create(), { signal: never, timeoutMs: 1 })).toBeUndefined();
});

it('does not know what became of what was sent on a stream that breaks, and opens another', async () => {
  const { stream, calls, batches } = await start();
  const lost = get(stream, 'a');
  await until(() => batches.length === 1);
  calls[0]?.emit('error', { code: status.INTERNAL, details: 'broken' });
  expect(await lost).toMatchObject({ type: 'broken' });
  const next = get(stream, 'b');
  await until(() => batches.length === 2);
  calls[1]?.write({ answers: [answer(batches[1]![0]!, 'B')], isDraining: false });
  expect(await next).toMatchObject({ type: 'answered' });
});

it('knows that a request had no effect when it was refused', async () => {
  const { stream, calls, batches } = await start();
  const outcomes = Promise.all([get(stream, 'a'), get(stream, 'b'), get(stream, 'c')]);
  await until(() => batches.length === 1);
  const codes = [status.INVALID_ARGUMENT, status.UNAVAILABLE, status.INTERNAL];
  const answers = batches[0]!.map(({ id }, position) => ({
    id,
    code: codes[position]!,
    details: 'why',
    waitedMs: undefined,
    response: new Uint8Array(0),
  }));
  calls[0]?.write({ answers, isDraining: false });
  expect(await outcomes).toMatchObject([{ type: 'refused', isInvalid: true }, { type: 'notSent' }, { type: 'broken' }]);
});

it('gives up at once what is aborted, which is certain to have no effect only before it was sent', async () => {
  const { stream, calls, batches } = await start();
  const early = new AbortController();
  const unsent = get(stream, 'a', early.signal);
  early.abort();
  expect(await unsent).toMatchObject({ type: 'notSent' });
  const late = new AbortController();
  const sent = get(stream, 'b', late.signal);
  await until(() => batches.length === 1);
  expect(batches[0]).toHaveLength(1);
  late.abort();
  expect(await sent).toMatchObject({ type: 'broken' });
  // The answer that comes all the same is nobody's.
  calls[0]?.write({ answers: [answer(batches[0]![0]!, 'B')], isDraining: false });
  const next = new AbortController();
  const unanswered = get(stream, 'c', next.signal);
  await until(() => batches.length === 2);
  next.abort();
  expect(await unanswered).toMatchObject({ type: 'broken' });
  // Whether it gets as far as the server within its time is the machine's affair.
  expect(await get(stream, 'd', never, 20)).toMatchObject({ type: expect.stringMatching(/^(broken|notSent)$/) });
});

it('leaves a stream whose server ends soon, which still answers what it has', async () => {
  const { stream, calls, batches } = await start();
  const before = get(stream, 'a');
  await until(() => batches.length === 1);
  let hasEnded = false;
  calls[0]?.on('end', () => {
    hasEnded = true;
  });
  calls[0]?.write({ answers: [], isDraining: true });
  await until(() => hasEnded);
  const after = get(stream, 'b');
  await until(() => batches.length === 2);
  expect(calls).toHaveLength(2);
  calls[0]?.write({ answers: [answer(batches[0]![0]!, 'A')], isDraining: false });
  calls[0]?.end();
  expect(await before).toMatchObject({ type: 'answered' });
  calls[1]?.write({ answers: [answer(batches[1]![0]!, 'B')], isDraining: false });
  expect(await after).toMatchObject({ type: 'answered' });
});

it('leaves nobody waiting when it is closed', async () => {
  const { stream, batches } = await start();
  const sent = get(stream, 'a');
  await until(() => batches.length === 1);
  const unsent = get(stream, 'b');
  stream.close();
  expect(await sent).toMatchObject({ type: 'broken' });
  expect(await unsent).toMatchObject({ type: 'notSent' });
});

it('ends commands as not sent when it is ended while its connections are in doubt', async () => {
  const { stream } = await start(true, () => new Promise(() => {}));
  const outcome = get(stream, 'a');
  stream.end();
  expect(await outcome).toMatchObject({ type: 'notSent' });
});

it('writes after one wait, although the thread pauses again and again', async () => {
  const { stream, batches } = await start(true, async () => {});
  void get(stream, 'a');
  await until(() => batches.length > 0);
  expect(batches).toHaveLength(1);
});

it('tells the store what its callers have given up and refused, and hears how long a command has waited', async () => {
  const { stream, calls, batches, notes } = await start();
  const caller = new AbortController();
  const outcomes = [get(stream, 'a', caller.signal), get(stream, 'b')];
  await until(() => batches.length > 0);
  const [first, second] = batches[0]!;
  stream.noteRefusedCalls(5);
  caller.abort();
  await until(() => notes.length > 2);
  expect(notes[2]).toEqual({ givenUp: { ids: [first!.id] }, refusedCalls: 5 });
  calls[0]?.write({ answers: [{ ...answer(second!, 'B'), waitedMs: 30 }], isDraining: false });
  expect(await Promise.all(outcomes)).toMatchObject([{ type: 'broken' }, { type: 'answered', waitedMs: 30 }]);
  stream.noteRefusedCalls(0);
  void get(stream, 'c');
  await until(() => notes.length > 3);
  expect(notes[3]).toEqual({ refusedCalls: 0 });
  // Only the first batch says who the client is.
  expect(notes[0]).toMatchObject({ client: { pid: process.pid } });
});
