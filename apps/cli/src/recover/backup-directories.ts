import { dataKey } from '@flotilla/engine';
import type { Written } from '../backup/backup-output.ts';
import { restoreMarkKey } from '../backup/cluster-records.ts';
import { halfRestoredError } from '../backup/half-restored.ts';
import { identifyDirectory } from '../check/data-directory.ts';
import { exportCopy } from '../check/export-whole.ts';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { rangeTable, stateOf, usedRanges } from './range-report.ts';
import { withRemains } from './remains.ts';

/** `backup --data-dir`: makes a backup from the directories of stopped nodes, which stay as they are. */
export async function backUpDirectories(
  context: CommandContext,
  paths: readonly string[],
  file: string,
): Promise<Written> {
  const directories = await Promise.all(paths.map(identifyDirectory));
  return withRemains(context, directories, false, async ({ gather, ranges, scheduler, stores }) => {
    const states = usedRanges(ranges).map(stateOf);
    if (states.some((state) => state !== 'whole')) context.terminal.writeError(rangeTable(ranges, context.terminal));
    const damaged = stores.find(({ findings }) => findings.some(({ keys }) => keys !== 'none'));
    if (damaged !== undefined || states.includes('lost')) {
      const reason =
        damaged === undefined
          ? 'some keys have no replica in these directories'
          : `${damaged.directory.path} is damaged`;
      throw new CommandError(
        `no backup was written, because ${reason}`,
        damaged === undefined ? exitCode.notDone : exitCode.badData,
        {
          hint: 'name other nodes with further --data-dir; flotilla check --data-dir DIR --export FILE saves what one directory has',
        },
      );
    }
    await gather();
    if ((await stores[0].copy.open('kv')).getSync(dataKey('default', restoreMarkKey)) !== undefined)
      throw halfRestoredError();
    return exportCopy(context, stores[0], { file, isOwned: () => true, scheduler });
  });
}
