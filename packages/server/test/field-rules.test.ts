// The compiler demands a rule for each field. These tests demand that the rules of keys and values bound them.
import { type Codec, type CodedMethod, flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { expect, it } from 'vitest';
import { guardedCalls } from '../src/access/call-access.ts';
import { defaultServerConfig } from '../src/config.ts';
import { testContext } from './fake-store.ts';

const huge = Buffer.alloc(defaultServerConfig.maxRequestBytes + 1);
const entryKey = Buffer.from('fffe464c54c011ec6361ff61', 'hex');
const rowKey = Buffer.from('fffe464c54c011ec6461ff000000000000000161', 'hex');
/** The fields of the messages that take only rows of an index. */
const ofRows = new Map<unknown, object>([
  [kvrpcpb.FillRowsRequest, { keys: [rowKey], values: [entryKey] }],
  [kvrpcpb.RemoveRowsRequest, { prefix: rowKey, cf: 'write' }],
]);

/** A message that is within its bounds, with one item in each list of messages. */
function harmless(codec: Codec<unknown>): Record<string, unknown> {
  const entries = codec.fields().flatMap(({ isRepeated, message, name, type }): [string, unknown][] => {
    if (name === 'context') return [[name, testContext]];
    if (name === 'collection') return [[name, 'users']];
    if (message !== undefined) return [[name, isRepeated ? [harmless(message)] : harmless(message)]];
    if (type === 'bytes' && !isRepeated) return [[name, entryKey]];
    return name === 'limit' ? [[name, 1]] : name === 'startTs' ? [[name, 1n]] : [];
  });
  return codec.create({ ...Object.fromEntries(entries), ...ofRows.get(codec) }) as Record<string, unknown>;
}

/** For each field of bytes or text at any depth, a message in which that field alone is huge. */
function* oversized(codec: Codec<unknown>): Generator<readonly [place: string, message: object]> {
  for (const { isRepeated, message, name, protoName, type } of codec.fields()) {
    const withValue = (value: unknown) => ({ ...harmless(codec), [name]: isRepeated ? [value] : value });
    const place = `.${protoName}${isRepeated ? '[0]' : ''}`;
    if (type === 'bytes' || type === 'string') yield [place, withValue(type === 'bytes' ? huge : 'x'.repeat(5_000))];
    for (const [inner, value] of message === undefined ? [] : oversized(message))
      yield [place + inner, withValue(value)];
  }
}

it('refuses a huge value in every field of bytes or text that a user may send, and names the field', () => {
  const places: string[] = [];
  for (const [path, { access, fields, method }] of guardedCalls) {
    if (access === 'node') continue;
    const codec = (method as CodedMethod<unknown, unknown>).request;
    const refusalOf = (request: object) => fields.refusalOf(request, defaultServerConfig, request);
    expect(refusalOf(harmless(codec)), path).toBeUndefined();
    for (const [place, request] of oversized(codec)) {
      expect(refusalOf(request)?.split(':')[0], path).toBe(place);
      places.push(place);
    }
  }
  expect(places.length).toBeGreaterThan(60);
});

it('demands a permission for an empty request of every call whose fields name the permissions', () => {
  for (const [path, { access, fields, method }] of guardedCalls) {
    const empty = method.requestDeserialize(Buffer.alloc(0));
    if (access === 'fields')
      expect(
        fields.demandsOf(empty, empty, () => false),
        path,
      ).not.toEqual([]);
  }
});

it('demands the permission to read for a patch, and the whole collection for its rows', () => {
  const demandsOf = (path: string, request: unknown) =>
    guardedCalls
      .get(path)
      ?.fields.demandsOf(request, request, () => false)
      .flatMap((one) =>
        one.type === 'keys' ? `${one.access} ${one.start.length < entryKey.length ? 'all' : 'key'}` : [],
      );
  const inCommit = (fields: Partial<kvrpcpb.Mutation>) => {
    const mutations = [kvrpcpb.Mutation.create({ key: entryKey, ...fields })];
    const request = kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: entryKey });
    return new Set(demandsOf(tinykvpb.TinyKv.kvPrewrite.path, request));
  };
  expect(inCommit({})).toEqual(new Set(['write key']));
  expect(inCommit({ op: kvrpcpb.Op.Patch })).toEqual(new Set(['write key', 'read key']));
  expect(inCommit({ op: kvrpcpb.Op.Patch, indexGeneration: 1n })).toEqual(
    new Set(['write key', 'read key', 'write all', 'read all']),
  );
  const single = kvrpcpb.WriteEntryRequest.create({ key: entryKey, op: kvrpcpb.EntryOp.PatchEntry });
  expect(demandsOf(flotillapb.Transactions.kvWriteEntry.path, single)).toEqual(['write key', 'read key']);
});

it('lets only an administrator steer an archive, purge, remove rows, or read the commits of all keys', () => {
  const { flushArchive, startArchive, stopArchive } = flotillapb.Archives;
  for (const { path } of [
    startArchive,
    stopArchive,
    flushArchive,
    flotillapb.Transactions.kvRemoveRows,
    ...Object.values({ ...flotillapb.Commits, ...flotillapb.Purges }),
  ]) {
    expect(guardedCalls.get(path)?.access, path).toEqual({ type: 'admin' });
  }
});
