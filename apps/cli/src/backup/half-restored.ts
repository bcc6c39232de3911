import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

/** The refusal to back up a cluster whose restore has not ended: the backup would pass for whole. */
export function halfRestoredError(): CommandError {
  return new CommandError(
    'no backup was written, because a restore into this cluster has not ended',
    exitCode.notDone,
    {
      hint: 'run flotilla restore again with the same file',
    },
  );
}
