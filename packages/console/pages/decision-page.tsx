import type { Decisions, OperatorView, SchedulerView, Settings } from '../src/api/regions.ts';
import { field, useAddress } from './address.ts';
import { useLive } from './live.ts';
import { clock, counted, moment, span } from './quantity.ts';
import { SettingForm } from './setting-preview.tsx';
import { View } from './view.tsx';

interface Topics {
  readonly decisions: Decisions;
  readonly settings: Settings;
}

/** The page of the scheduler's operators and recent decisions, with a preview of changed settings. */
export function DecisionPage() {
  const live = useLive<Topics>(['decisions', 'settings']);
  return (
    <View reading={live} what="the scheduler's decisions">
      {({ decisions, settings }) => (
        <>
          {decisions !== undefined && <OperatorList decisions={decisions} />}
          {decisions !== undefined && <SchedulerList schedulers={decisions.schedulers} />}
          {settings !== undefined && <SettingForm settings={settings.settings} />}
        </>
      )}
    </View>
  );
}

const fields = { all: field.flag() };

/** The most operators that are listed: running ones, and finished ones. */
const mostRunning = 50;
const fewEnded = 6;

function OperatorList({ decisions }: { readonly decisions: Decisions }) {
  const { operators } = decisions;
  const running = operators.filter(({ state }) => state === 'running');
  const ended = operators.filter(({ state }) => state !== 'running');
  const { view, setView } = useAddress(fields);
  return (
    <section aria-labelledby="operators-title">
      <h2 id="operators-title">Changes of regions</h2>
      <p class="soft">
        {running.length === 0 ? 'Nothing is under way.' : `${counted(running.length, 'change')} under way.`}
        {running.length > mostRunning && ` The first ${mostRunning} are listed.`}
        {ended.length > 0 && ` ${counted(ended.length, 'change')} ended lately.`} {memoryOf(decisions)}
      </p>
      {operators.length > 0 && (
        <ul class="operators">
          {[...running.slice(0, mostRunning), ...ended.slice(0, view.all ? ended.length : fewEnded)].map((operator) => (
            <OperatorItem key={operator.id} operator={operator} />
          ))}
        </ul>
      )}
      {ended.length > fewEnded && (
        <button type="button" onClick={() => setView({ all: !view.all })}>
          {view.all ? 'Show only the latest' : 'Show all that have ended'}
        </button>
      )}
    </section>
  );
}

/** The origins of operators. A scheduler of release 0.8 tells no more than these. */
const causes: Readonly<Record<string, string>> = {
  admin: 'an administrator has ordered it',
  replica: 'the region lacks a replica, or has one in the wrong place',
  balance: 'the stores have uneven shares of the regions or of their leaders',
  'hot-region': 'a store has more than its share of the load',
  merge: 'the region is small',
};

function causeOf({ kind, purpose, source }: OperatorView): string {
  if (kind === 'admin' || purpose === '') return causes[kind] ?? 'a placement rule asks for it';
  return `${purpose.replace(/^it /, 'the region ')} (${source})`;
}

function outcomeOf({ ageMs, reason, state }: OperatorView): string {
  if (state === 'unknown') return "under way when the scheduler's leader changed; its outcome is unknown";
  return `${state} ${state === 'running' ? 'for' : 'after'} ${span(ageMs)}${reason && `: ${reason}`}`;
}

/** The scheduler keeps its decisions only in the memory of its leader. */
function memoryOf({ ledSinceMs, operators }: Decisions): string {
  if (ledSinceMs === undefined) return 'The scheduler forgets its decisions when it restarts or its leader changes.';
  const hasEarlier = operators.some(({ beganAtMs = 0 }) => beganAtMs < ledSinceMs - 1_000);
  const earlier = hasEarlier
    ? 'Of earlier decisions, only those that this console has seen are listed; its log has all'
    : 'Earlier decisions are only in its log';
  return `The scheduler started, or its leader changed, at ${timeOf(ledSinceMs)}. ${earlier}.`;
}

function timeOf(atMs: number): string {
  return new Date(atMs).toDateString() === new Date().toDateString() ? clock(atMs) : moment(atMs);
}

function OperatorItem({ operator }: { readonly operator: OperatorView }) {
  const { regionId, state, beganAtMs, steps } = operator;
  return (
    <li class={state === 'running' ? 'running' : state === 'done' ? 'done' : 'failed'}>
      <div>
        {beganAtMs !== undefined && (
          <time class="soft" dateTime={new Date(beganAtMs).toISOString()}>
            {timeOf(beganAtMs)}{' '}
          </time>
        )}
        <a href={`#/regions/${regionId}`}>Region {regionId}</a> <span class="soft">{outcomeOf(operator)}</span>
      </div>
      <p class="purpose">Reason: {causeOf(operator)}</p>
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
            <p class="soft">
              {isPaused
                ? 'paused'
                : runs === 0
                  ? 'has not run yet'
                  : `ran ${counted(runs, 'time')}, last ${span(idleMs)} ago`}
            </p>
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
