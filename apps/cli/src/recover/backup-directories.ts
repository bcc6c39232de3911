import { type BackupSize, HalfRestoredError, restoreMarkKey } from '@flotilla/client';
import { dataKey } from '@flotilla/engine';
import { identifyDirectory } from '../check/data-directory.ts';
import { exportCopy } from '../check/export-whole.ts';
import type { CommandContext } from '../command-context.ts';
import { refuseIncomplete } from './range-report.ts';
import { withRemains } from './remains.ts';

/** `backup --data-dir`: makes a backup from the directories of stopped nodes, which stay as they are. */
export async function backUpDirectories(
  context: CommandContext,
  paths: readonly string[],
  file: string,
): Promise<BackupSize> {
  const directories = await Promise.all(paths.map(identifyDirectory));
  return withRemains(context, directories, 'allData', async ({ gather, ranges, scheduler, stores }) => {
    refuseIncomplete(context, { ranges, stores }, 'no backup was written');
    await gather();
    if ((await stores[0].copy.open('kv')).getSync(dataKey('default', restoreMarkKey)) !== undefined)
      throw new HalfRestoredError();
    return exportCopy(context, stores[0], { file, isOwned: () => true, scheduler });
  });
}
