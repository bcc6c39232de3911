import type { Runtime } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';

const spaceSettings = [
  { key: 'highSpaceRatio', value: '0.98' },
  { key: 'lowSpaceRatio', value: '0.99' },
];

/**
 * Tells the scheduler to consider disk use only from 98 % on. The stores of a playground share one disk with everything
 * else on the machine, and by default balancing gives no store a replica once 80 % of its disk is used. Settings that the user has changed stay.
 */
export async function disregardDiskUse(runtime: Runtime, scheduler: string, signal: AbortSignal): Promise<void> {
  const operators = await OperatorClient.connect({ endpoints: [scheduler], runtime, signal });
  try {
    const current = (await operators.listSettings(signal)).filter(({ name }) =>
      spaceSettings.some(({ key }) => key === name),
    );
    if (current.every(({ value, defaultValue }) => value === defaultValue))
      await operators.changeSettings(spaceSettings, false, signal);
  } finally {
    await operators.close();
  }
}
