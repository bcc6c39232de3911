import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { type CoordinationBackend, openEtcdBackend } from '../../src/index.ts';
import { type EtcdProcess, isEtcdInstalled, startEtcd } from '../etcd/etcd-process.ts';
import { DirectMachine } from '../machine/direct-machine.ts';
import { compareRandomly } from './compare-randomly.ts';

const runtime = createSystemRuntime({ logger: silentLogger });

describe.skipIf(!isEtcdInstalled())('the machine beside a real etcd', () => {
  let etcd: EtcdProcess;
  let machine: DirectMachine;
  let theirs: CoordinationBackend;
  let ours: CoordinationBackend;

  beforeAll(async () => {
    etcd = await startEtcd();
    machine = await DirectMachine.open({ runtime });
    theirs = openEtcdBackend({ endpoints: [etcd.endpoint], runtime });
    ours = machine.connect();
  });

  afterAll(async () => {
    await Promise.all([theirs.close(), ours.close()]);
    machine.close();
    await etcd.stop();
  });

  test.each([1, 2, 3])(
    'gives the same answers to random calls, part %i',
    async (part) => {
      const seeds = Array.from(
        { length: process.env['FLOTILLA_SOAK'] === '1' ? 100 : 25 },
        (_, sequence) => part * 1000 + sequence,
      );
      await compareRandomly(theirs, ours, seeds);
    },
    120_000,
  );
});
