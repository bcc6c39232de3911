import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { describe, expect, test } from 'vitest';
import { schedulerClientCompliance } from '../../../test/compliance/scheduler-client/compliance-suite.ts';
import { LocalSchedulerClient } from '../src/local-scheduler-client.ts';
import { openCore } from './fixtures.ts';

describe('LocalSchedulerClient as a SchedulerClient', () => {
  for (const { name, run } of schedulerClientCompliance) {
    test(name, async () => {
      const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });
      // No store of these tests serves at its address.
      const { core } = await openCore(runtime, undefined, async () => 0);
      await run({
        connect: async () => new LocalSchedulerClient(core, runtime.timers),
        order: async (regionId, ...steps) => expect(await core.addOperator(regionId, ...steps)).toBe('accepted'),
      });
      await core.close();
    });
  }
});
