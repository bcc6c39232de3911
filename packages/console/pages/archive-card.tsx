import type { ArchiveGlance } from '../src/api/glance.ts';
import { counted, moment, span } from './quantity.ts';

const maxShownSpans = 5;

/** Where the archive is, how far it lags, and which times it can restore. What is wrong with it stands among the findings. */
export function ArchiveCard({ archive }: { readonly archive: ArchiveGlance }) {
  const { fullBackupAtMs, isBackingUp, isEncrypted, keepMs, lagMs, restorable, storeId, url } = archive;
  const earlier = restorable.length - maxShownSpans;
  return (
    <section aria-labelledby="archive-title">
      <h2 id="archive-title">Archive</h2>
      <dl class="archive">
        <dt>Place</dt>
        <dd>
          <code>{url}</code>, {isEncrypted ? 'encrypted' : 'not encrypted'}, written by store {storeId}
        </dd>
        <dt>Lag</dt>
        <dd>{span(lagMs)}</dd>
        <dt>Can be restored</dt>
        <dd>
          {earlier > 0 && <div class="soft">{counted(earlier, 'earlier period')}, and</div>}
          {restorable.slice(-maxShownSpans).map(({ fromMs, toMs }) => (
            <div key={fromMs}>
              from {moment(fromMs)} to {moment(toMs)}
            </div>
          ))}
          {restorable.length === 0 &&
            (fullBackupAtMs === null ? (
              <>
                New times, once a full backup has ended. <code>flotilla archive list</code> shows any earlier ones.
              </>
            ) : (
              <>
                <code>flotilla archive list</code> shows the times.
              </>
            ))}
        </dd>
        <dt>Full backup</dt>
        <dd>
          {fullBackupAtMs === null ? 'none yet' : moment(fullBackupAtMs)}
          {isBackingUp && '; one is under way'}
        </dd>
        <dt>Keeps</dt>
        <dd>{span(keepMs)}</dd>
      </dl>
    </section>
  );
}
