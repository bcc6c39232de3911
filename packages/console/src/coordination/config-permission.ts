import type { KeyRange } from '@flotilla/coordination';
import { type Demand, spanOfKey } from '@flotilla/security';
import { configLayout } from './config-reader.ts';

/** The permissions to change a configuration value, which are those that `flotilla config set` needs: on the value and on its history. */
export function changesConfig(key: string): Demand[] {
  const { key: start, end }: KeyRange = configLayout.versionRange(key);
  return [spanOfKey(configLayout.valueKey(key)), { start, end }].flatMap((span) =>
    (['read', 'write'] as const).map((access): Demand => ({ type: 'keys', area: 'coordination', access, ...span })),
  );
}
