import type { ClusterReach } from '@flotilla/client/routing';
import { isSetToUndefined } from '@flotilla/runtime';
import type { WaitLimits } from './node-wait.ts';

/**
 * Refuses `archive: undefined` for a database that has written an archive. An unset variable would end its backup without a word.
 *
 * @throws {TypeError} or {ClientError}, after `close`.
 */
export async function refuseUnsetArchive(
  options: WaitLimits,
  reach: ClusterReach,
  close: () => Promise<void>,
): Promise<void> {
  if (!isSetToUndefined(options, 'archive')) return;
  try {
    const { writtenArchiveOf } = await import('@flotilla/archive/calls');
    const url = await writtenArchiveOf(reach, { signal: options.signal, timeoutMs: options.timeoutMs });
    if (url === undefined) return;
    throw new TypeError(
      `archive is undefined, but this database has the archive ${url}; name it, or leave the option out if that is meant`,
    );
  } catch (error) {
    await close();
    throw error;
  }
}
