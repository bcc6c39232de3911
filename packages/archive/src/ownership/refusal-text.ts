import { formatTime } from '@flotilla/runtime';
import type { ArchiveView } from './archive-view.ts';

/** Why a database does not write an archive. */
export type Refusal = 'foreign' | 'deposed' | 'vanished' | 'stillWritten' | 'overtaken' | 'trial';

/** What the words of a refusal depend on. */
export type RefusedView = Pick<ArchiveView, 'url' | 'tip'> & Partial<Pick<ArchiveView, 'divergence'>>;

/** Says why a database may not write an archive, and what the operator can do. `timeline` is the name that overrules the refusal. */
export function refusalText(refusal: Refusal, view: RefusedView, timeline: string | undefined): string {
  const { url } = view;
  const option = `give the archive the option takeOver: '${timeline}', or run flotilla archive start with --take-over ${timeline}`;
  switch (refusal) {
    case 'foreign':
      return `the archive ${url} belongs to another database. Two databases never share an archive: choose another place, or restore from it`;
    case 'deposed':
      return deposedText(view, option);
    case 'vanished':
      return `${url} is missing or empty, but this database has had its archive there. Mount it, or check the endpoint. To begin a new archive there, ${option}`;
    case 'stillWritten':
      return `the archive ${url} is still written by another database; close that one or stop its archive first. If that database is gone, restore again. To leave its later writes behind, ${option}`;
    case 'overtaken':
      return `the archive ${url} has writes that this restored copy lacks; restore again, into an empty directory. To leave those writes behind, ${option}`;
    case 'trial':
      return `this database was restored for a trial, and never writes the archive ${url}`;
  }
}

/** Two histories have parted. Each way on keeps one of them, so the text says what the other has. */
function deposedText({ divergence, tip, url }: RefusedView, option: string): string {
  const { hasLaterWrites = true, sinceMs } = divergence ?? {};
  const since = sinceMs === undefined ? 'since then' : `since ${formatTime(sinceMs)}`;
  const until = formatTime(tip?.mark.timeMs ?? 0);
  const other = `another database, or another copy of this one, has taken the archive ${url}`;
  const running = tip?.isClosed === true ? '' : ', and may still be running';
  const own = `The writes of this database ${since}, if it has any, are not in the archive`;
  if (!hasLaterWrites) {
    return `${other}${running}. That database had archived no write by ${until}. ${own}. To take the archive back, close the other database, and ${option}`;
  }
  return [
    `${other}${running}`,
    `The archive has newer writes, up to ${until}, which this database lacks`,
    own,
    "To go on with the archive's data, close this database and restore the archive into an empty directory; that loses the writes which only this database has",
    `To go on with this database's data, ${option}; the newer writes then leave the latest state, and only a restore to ${until} brings them back`,
  ].join('. ');
}
