import { flotillapb, machinepb } from '@flotilla/protocol';
import { collectionPrefix, groupRange, prefixEnd } from '@flotilla/region';
import { silentLogger } from '@flotilla/runtime';
import { AccessList, Audit, type Grant } from '@flotilla/security';
import { expect, test } from 'vitest';
import { Caller } from '../src/access/caller.ts';
import { HoldQuota } from '../src/access/hold-quota.ts';

const { Commands, Describe, Query } = machinepb.RequestType;
const { call, subscribe } = flotillapb.Machines;

const requests = {
  query: [call.path, { type: Query }],
  watch: [subscribe.path, { type: Query }],
  beforeQuery: [call.path, { type: Describe }],
  beforeCommand: [call.path, { type: Describe, isForCommand: true }],
  command: [call.path, { type: Commands }],
} as const;

/** The requests for the instance `acme/tea` of the machine `book` that one grant allows. */
function allowedBy(access: 'read' | 'write', collection: string, prefix = ''): string[] {
  const start = Buffer.concat([collectionPrefix(collection), Buffer.from(prefix)]);
  const grant: Grant = { type: 'keys', area: 'collections', access, start, end: prefixEnd(start) };
  const list = new AccessList();
  list.replace(new Map([['ada', [grant]]]));
  const caller = new Caller(
    () => ({ type: 'user', name: 'ada' }),
    list,
    new Audit(silentLogger),
    new HoldQuota(() => 0),
  );
  return Object.entries(requests).flatMap(([name, [path, fields]]) => {
    const payload = machinepb.Request.encode(machinepb.Request.create({ ...fields, id: 'acme/tea' }));
    try {
      caller.admit(path, { key: groupRange({ name: 'book', number: 3 }).startKey, payload });
      return [name];
    } catch (error) {
      expect(error).toMatchObject({ code: 'permissionDenied', message: expect.stringContaining('machine:book') });
      return [];
    }
  });
}

test("a program's machine is granted as a collection whose keys are the ids", () => {
  expect(allowedBy('read', 'machine:book')).toEqual(['query', 'watch', 'beforeQuery']);
  expect(allowedBy('write', 'machine:book', 'acme/')).toEqual(['beforeCommand', 'command']);
  expect(allowedBy('write', 'machine:book', 'zeta/')).toEqual([]);
  expect(allowedBy('write', 'machine:books')).toEqual([]);
  expect(allowedBy('read', 'book')).toEqual([]);
});
