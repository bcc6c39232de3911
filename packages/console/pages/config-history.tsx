import { useEffect, useState } from 'preact/hooks';
import type { ConfigHistory, ConfigVersionView } from '../src/api/coordination.ts';
import { useCardFocus } from './card-focus.ts';
import { Notice } from './notice.tsx';
import { moment } from './quantity.ts';
import { Question } from './question.tsx';
import { get, post } from './request.ts';

/** Shows the versions of a configuration value, and offers a rollback to each. */
export function ConfigHistoryCard({ name, latest }: { readonly name: string; readonly latest: string | undefined }) {
  const [history, setHistory] = useState<ConfigHistory | undefined>(undefined);
  const [failure, setFailure] = useState('');
  const [target, setTarget] = useState<ConfigVersionView | undefined>(undefined);
  useEffect(() => {
    get<ConfigHistory>(`api/config/history?${new URLSearchParams({ key: name })}`).then(setHistory, (error: Error) => {
      setFailure(error.message);
    });
  }, [name, latest]);
  const rollBack = async (version: string): Promise<void> => {
    setTarget(undefined);
    await post('api/config/rollback', { key: name, version }).then(
      () => setFailure(''),
      (error: Error) => setFailure(error.message),
    );
  };
  const card = useCardFocus();
  return (
    <section ref={card} tabIndex={-1} class="card" aria-labelledby="history-title">
      <header>
        <h2 id="history-title">History of {name}</h2>
        <a href="#/coordination">Close</a>
      </header>
      <Notice role="alert" text={failure} />
      <ol class="versions">
        {history?.versions.map((version, position) => (
          <li key={version.version}>
            <p>
              <strong>{moment(version.atMs)}</strong>{' '}
              <span class="soft">
                version {version.version}
                {version.author !== '' && `, by ${version.author}`}
                {version.comment !== '' && `: ${version.comment}`}
              </span>{' '}
              {history.isEditable && position > 0 && version.type !== 'delete' && (
                <button type="button" onClick={() => setTarget(version)}>
                  Go back to this …
                </button>
              )}
            </p>
            <pre class="diff">
              {version.changes.map(({ type, line }, index) => (
                <span key={index} class={type}>
                  {`${{ same: ' ', removed: '−', added: '+' }[type]} ${line}\n`}
                </span>
              ))}
            </pre>
          </li>
        ))}
      </ol>
      {target !== undefined && (
        <Question
          title={`Set ${name} back?`}
          answer="Set it back"
          onAnswer={() => void rollBack(target.version)}
          onCancel={() => setTarget(undefined)}
        >
          <p>The value of {moment(target.atMs)} becomes a new version. Applications that watch it see it at once.</p>
        </Question>
      )}
    </section>
  );
}
