import { useState } from 'preact/hooks';
import type { ConfigDetail, ConfigHistory, ConfigVersionView } from '../src/api/coordination.ts';
import { visibleText } from '../src/visible-text.ts';
import { useAddress } from './address.ts';
import { useCardFocus } from './card-focus.ts';
import { DeleteDialog, RollbackDialog, SetDialog } from './config-dialogs.tsx';
import { ConfigText } from './config-text.tsx';
import { moment } from './quantity.ts';
import { useRead } from './read.ts';
import { View } from './view.tsx';

/** The open dialog. A version stands for the rollback to it. */
type Asked = 'set' | 'delete' | ConfigVersionView;

/** Shows a configuration value whole, with its history and the ways to change it. */
export function ConfigCard({ name }: { readonly name: string }) {
  const detail = useRead<ConfigDetail>('api/config/value', { key: name }, { everyMs: 2_000 });
  const entry = detail.value?.entry ?? null;
  // A history may be large, so only a new version has it read again.
  const query = { key: name, latest: entry?.version };
  const history = useRead<ConfigHistory>('api/config/history', query, { isEnabled: detail.value !== undefined });
  const [asked, ask] = useState<Asked | undefined>(undefined);
  const dialog = { name, entry, onClose: () => ask(undefined) };
  const { linkTo } = useAddress({});
  return (
    <section ref={useCardFocus()} tabIndex={-1} class="card config-card" aria-labelledby="config-title">
      <header>
        <h2 id="config-title">{visibleText(name)}</h2>
        <a href={linkTo({}, '#/coordination')}>Close</a>
      </header>
      <View reading={detail} what="the value">
        {(found) => <PresentValue detail={found} latest={history.value?.versions[0]} onAsk={ask} />}
      </View>
      {detail.value !== undefined && (
        <View reading={history} what="the history">
          {(found) => <Versions history={found} entry={entry} onAsk={ask} />}
        </View>
      )}
      {asked === 'set' && <SetDialog {...dialog} />}
      {asked === 'delete' && <DeleteDialog {...dialog} />}
      {typeof asked === 'object' && <RollbackDialog {...dialog} target={asked} />}
    </section>
  );
}

interface PresentValueProps {
  readonly detail: ConfigDetail;
  /** The latest version of the history. */
  readonly latest: ConfigVersionView | undefined;
  readonly onAsk: (asked: Asked) => void;
}

function PresentValue({ detail: { entry, isEditable }, latest, onAsk }: PresentValueProps) {
  return (
    <>
      {entry === null ? (
        <p>There is no such key{latest?.type === 'delete' && ` any more: it was deleted on ${moment(latest.atMs)}`}.</p>
      ) : entry.isEncrypted ? (
        <p>This value is encrypted. Only a program with its encryption key can read or set it.</p>
      ) : (
        <ConfigText title={`Version ${entry.version}`} entry={entry} />
      )}
      {isEditable && (
        <div class="controls">
          {!entry?.isEncrypted && (
            <button type="button" onClick={() => onAsk('set')}>
              {entry === null ? 'Give it a value …' : 'Edit …'}
            </button>
          )}
          {entry !== null && (
            <button type="button" class="danger" onClick={() => onAsk('delete')}>
              Delete …
            </button>
          )}
        </div>
      )}
    </>
  );
}

interface VersionsProps extends Pick<ConfigDetail, 'entry'> {
  readonly history: ConfigHistory;
  readonly onAsk: (asked: Asked) => void;
}

function Versions({ history: { hasOlder, isEditable, versions }, entry, onAsk }: VersionsProps) {
  if (versions.length === 0) return null;
  const mayReturnTo = ({ isEncrypted, type, version }: ConfigVersionView): boolean =>
    isEditable && !entry?.isEncrypted && !isEncrypted && type !== 'delete' && version !== entry?.version;
  return (
    <>
      <h3>History</h3>
      <ol class="versions">
        {versions.map((version) => (
          <li key={version.version}>
            <p>
              <strong>{moment(version.atMs)}</strong> <span class="soft">{noteOf(version)}</span>{' '}
              {mayReturnTo(version) && (
                <button type="button" onClick={() => onAsk(version)}>
                  Go back to this …
                </button>
              )}
            </p>
            {version.changes.length > 0 && <Changes changes={version.changes} />}
          </li>
        ))}
      </ol>
      {hasOlder && (
        <p class="soft">
          <code>flotilla config history</code> lists older versions too.
        </p>
      )}
    </>
  );
}

function noteOf({ author, comment, isEncrypted, type, version }: ConfigVersionView): string {
  const facts = [
    `version ${version}`,
    type === 'delete' && 'deleted',
    isEncrypted && 'encrypted',
    author && `by ${author}`,
  ];
  return `${facts.filter(Boolean).join(', ')}${comment && `: ${comment}`}`;
}

const marks = { same: ' ', removed: '−', added: '+' } as const;

function Changes({ changes }: Pick<ConfigVersionView, 'changes'>) {
  // Unchanged lines need no element of their own, and there may be thousands in each version.
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a long text can be scrolled by keys only if it takes the focus.
    <pre class="diff" tabIndex={0}>
      {changes.map(({ type, line }, index) => {
        const text = `${marks[type]} ${visibleText(line)}\n`;
        return type === 'same' ? (
          text
        ) : (
          <span key={index} class={type}>
            {text}
          </span>
        );
      })}
    </pre>
  );
}
