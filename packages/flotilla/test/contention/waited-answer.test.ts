import { kvrpcpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { waitOf, withWait } from '../../../embedded/src/shared/waited-answer.ts';

const { RawGetResponse } = kvrpcpb;

test.each(['', 'value'])(
  'an answer tells its wait, and reads as before to a client that knows of none: %j',
  (value) => {
    const answer = Buffer.from(RawGetResponse.encode(RawGetResponse.create({ value: Buffer.from(value) })));
    const waited = Buffer.from(withWait(answer, 299.6));
    expect([waitOf(answer), waitOf(waited)]).toEqual([undefined, 300]);
    expect(Buffer.from(RawGetResponse.decode(waited).value).toString()).toBe(value);
  },
);
