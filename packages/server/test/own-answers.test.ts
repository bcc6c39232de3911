import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { ownAnswer } from '../src/store/own-answers.ts';

test('the lock that a scan reports shares no bytes with the store', () => {
  const primaryLock = Buffer.from('ship');
  const error = kvrpcpb.KeyError.create({ locked: kvrpcpb.LockInfo.create({ primaryLock }) });
  const answer = kvrpcpb.ScanResponse.create({ pairs: [kvrpcpb.KvPair.create({ error })] });
  const { pairs } = ownAnswer(tinykvpb.TinyKv.kvScan.path, answer) as kvrpcpb.ScanResponse;
  pairs[0]!.error!.locked!.primaryLock.fill(0);
  expect(String(primaryLock)).toBe('ship');
});
