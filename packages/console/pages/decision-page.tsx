import { useState } from 'preact/hooks';
import type {
  Decisions,
  OperatorView,
  SchedulerView,
  SettingPreview,
  Settings,
  SettingView,
} from '../src/api/regions.ts';
import { ConnectionNotice } from './connection-notice.tsx';
import { useLive } from './live.ts';
import { clock, counted, moment, span, whole } from './quantity.ts';
import { post } from './request.ts';

interface Topics {
  readonly decisions: Decisions;
  readonly settings: Settings;
}

/** The page of the scheduler's operators and recent decisions, with a preview of changed settings. */
export function DecisionPage() {
  const live = useLive<Topics>(['decisions', 'settings']);
  const { decisions, settings } = live.values;
  return (
    <>
      <ConnectionNotice live={live} />
      {decisions === undefined && <p class="soft">Asking the scheduler …</p>}
      {decisions !== undefined && <OperatorList operators={decisions.operators} />}
      {decisions !== undefined && <SchedulerList schedulers={decisions.schedulers} />}
      {settings !== undefined && <SettingForm settings={settings.settings} />}
    </>
  );
}

/** The most operators that are listed: running ones, and finished ones. */
const mostRunning = 50;
const fewEnded = 6;

function OperatorList({ operators }: { readonly operators: readonly OperatorView[] }) {
  const running = operators.filter(({ state }) => state === 'running');
  const ended = operators.filter(({ state }) => state !== 'running');
  const [showsAll, setShowsAll] = useState(false);
  return (
    <section aria-labelledby="operators-title">
      <h2 id="operators-title">Changes of regions</h2>
      <p class="soft">
        {running.length === 0 ? 'Nothing is under way.' : `${counted(running.length, 'change')} under way.`}
        {ended.length > 0 && ` ${counted(ended.length, 'change')} ended lately.`}
      </p>
      {operators.length > 0 && (
        <ul class="operators">
          {[...running.slice(0, mostRunning), ...ended.slice(0, showsAll ? ended.length : fewEnded)].map((operator) => (
            <OperatorItem key={operator.id} operator={operator} />
          ))}
        </ul>
      )}
      {!showsAll && ended.length > fewEnded && (
        <button type="button" onClick={() => setShowsAll(true)}>
          Show all that have ended
        </button>
      )}
    </section>
  );
}

const causes: Readonly<Record<string, string>> = {
  admin: 'ordered by an administrator',
  replica: 'to give the region the replicas that it should have',
};

function isToday(atMs: number): boolean {
  return new Date(atMs).toDateString() === new Date().toDateString();
}

function OperatorItem({
  operator: { regionId, kind, state, reason, ageMs, beganAtMs, steps },
}: {
  readonly operator: OperatorView;
}) {
  return (
    <li class={state === 'running' ? 'running' : state === 'done' ? 'done' : 'failed'}>
      <div>
        {beganAtMs !== undefined && (
          <time class="soft" dateTime={new Date(beganAtMs).toISOString()}>
            {isToday(beganAtMs) ? clock(beganAtMs) : moment(beganAtMs)}{' '}
          </time>
        )}
        <a href={`#/regions/${regionId}`}>Region {regionId}</a>{' '}
        <span class="soft">
          {state} {state === 'running' ? 'for' : 'after'} {span(ageMs)}, {causes[kind] ?? `wanted by ${kind}`}
          {reason !== '' && `: ${reason}`}
        </span>
      </div>
      <ol class="steps">
        {steps.map(({ what, isDone }) => (
          <li key={what} class={isDone ? 'done' : undefined}>
            {what}
            {isDone && <span class="hidden-text"> (done)</span>}
          </li>
        ))}
      </ol>
    </li>
  );
}

function SchedulerList({ schedulers }: { readonly schedulers: readonly SchedulerView[] }) {
  return (
    <section aria-labelledby="schedulers-title">
      <h2 id="schedulers-title">Schedulers</h2>
      <div class="cards">
        {schedulers.map(({ name, isPaused, runs, idleMs, results }) => (
          <article key={name} class={results.length === 0 ? 'card' : 'card wide'}>
            <h3>{name}</h3>
            <p class="soft">{isPaused ? 'paused' : `ran ${whole(runs)} times, last ${span(idleMs)} ago`}</p>
            {results.length === 0 ? (
              <p class="soft">It has found nothing to do.</p>
            ) : (
              <ul class="plain">
                {results.slice(0, 5).map((result) => (
                  <li key={result}>{result}</li>
                ))}
              </ul>
            )}
          </article>
        ))}
      </div>
    </section>
  );
}

function SettingForm({ settings }: { readonly settings: readonly SettingView[] }) {
  const [name, setName] = useState(settings[0]?.name ?? '');
  const [draft, setDraft] = useState<string | undefined>(undefined);
  const [answer, setAnswer] = useState<SettingPreview | string | undefined>(undefined);
  const setting = settings.find((each) => each.name === name);
  const value = draft ?? setting?.value ?? '';
  const ask = async (event: Event): Promise<void> => {
    event.preventDefault();
    setAnswer(undefined);
    setAnswer(
      await post<SettingPreview>('api/settings/preview', { name, value }).catch((error: Error) => error.message),
    );
  };
  return (
    <section aria-labelledby="settings-title">
      <h2 id="settings-title">What would another setting move?</h2>
      <form class="card" onSubmit={ask}>
        <div class="controls">
          <label>
            Setting
            <select
              value={name}
              onChange={(event) => {
                setName(event.currentTarget.value);
                setDraft(undefined);
                setAnswer(undefined);
              }}
            >
              {settings.map((each) => (
                <option key={each.name} value={each.name}>
                  {each.name}
                </option>
              ))}
            </select>
          </label>
          <label>
            Value
            <input type="text" value={value} onInput={(event) => setDraft(event.currentTarget.value)} />
          </label>
          <button type="submit">Show what it would move</button>
        </div>
        <p class="soft">
          {name}: {setting?.what}. Now {setting?.value || 'empty'}, by default {setting?.defaultValue || 'empty'}.
        </p>
        <div role="status">{answer !== undefined && <PreviewAnswer answer={answer} change={`${name}=${value}`} />}</div>
      </form>
    </section>
  );
}

function PreviewAnswer({ answer, change }: { readonly answer: SettingPreview | string; readonly change: string }) {
  if (typeof answer === 'string') return <p>{answer}</p>;
  return (
    <>
      <p>
        {answer.moves.length === 0
          ? 'Nothing would move.'
          : `${answer.hasMore ? 'More than ' : ''}${counted(answer.moves.length, 'change')} would begin:`}
      </p>
      <ul class="plain">
        {answer.moves.map((move) => (
          <li key={move}>{move}</li>
        ))}
      </ul>
      <p class="soft">
        Nothing has been changed. To change it: <code>flotilla scheduler set {change}</code>
      </p>
    </>
  );
}
