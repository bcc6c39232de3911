import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { datedLeaseId, earlyLeaseId, leaseGrantTimeMs } from '../../src/session/dated-lease-id.ts';

const { random } = new SimulatedWorld(1).createRuntime('node');
const nowMs = Date.UTC(2030, 0, 1);

test.each([datedLeaseId, earlyLeaseId])(
  'says when it was asked for, and fits into a signed number of 64 bits',
  (idOf) => {
    const leaseId = idOf(nowMs, random);
    expect(leaseGrantTimeMs(leaseId, nowMs + 5_000)).toBe(nowMs);
    expect(BigInt.asIntN(64, leaseId)).toBe(leaseId);
    expect(idOf(nowMs, random)).not.toBe(leaseId);
  },
);

test.each([1n, 0x694d_9f0a_3c2e_b012n, 2n ** 63n - 1n])('says nothing of the lease %s of somebody else', (leaseId) => {
  expect(leaseGrantTimeMs(leaseId, nowMs)).toBeUndefined();
});
