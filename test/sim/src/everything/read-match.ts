import type { Stored } from './commit-log.ts';
import type { Call, Read, Run } from './history.ts';
import { answerOf, isSameValue, numberOf, type Place, type Shown } from './query.ts';

/** Whether a read's answer is that of a state, with the earlier writes of its transaction on top. */
export function isAnswerOf(state: readonly Stored[], read: Read, run: Run, call: Call): boolean {
  const { answer, query } = read;
  const own = new Map<Place | undefined, Shown | undefined>();
  for (const write of run.writes.slice(0, read.afterWrites))
    own.set(
      write.place,
      write.type === 'put' ? { place: write.place as Place, value: write.value, version: '' } : undefined,
    );
  const answerWith = (isThere: (entry: Stored) => boolean): Shown[] => {
    const others = state.filter((entry) => !own.has(entry.place) && isThere(entry));
    return answerOf(query, [...others, ...[...own.values()].filter((entry) => entry !== undefined)]);
  };
  // Entries expire in a snapshot too, before their expiry is committed.
  const isRestored = call.view.type === 'past' && call.view.isRestored === true;
  const isAlive = ({ expiry }: Stored) => expiry === undefined || (!isRestored && call.ended.ms < expiry.fromMs);
  const mayBeAlive = ({ expiry }: Stored) => expiry === undefined || isRestored || call.began.ms <= expiry.toMs;
  if (typeof answer === 'number')
    return numberOf(query, answerWith(isAlive)) <= answer && answer <= numberOf(query, answerWith(mayBeAlive));
  const isShown = (entry: Stored) => answer.some(({ place }) => place === entry.place);
  const wanted = answerWith((entry) => isAlive(entry) || (mayBeAlive(entry) && isShown(entry)));
  const { limit = Infinity, offset = 0 } = query.type === 'keys' ? {} : query;
  // Each entry that may have expired unseen may also have been among those that the offset has left out.
  const unseen = state.filter(
    (entry) => !own.has(entry.place) && !isAlive(entry) && mayBeAlive(entry) && !isShown(entry),
  );
  for (let from = Math.max(0, offset - unseen.length); from <= offset; from += 1) {
    const page = wanted.slice(from, from + limit);
    if (page.length === answer.length && answer.every((shown, at) => shows(shown, page[at] as Shown))) return true;
  }
  return false;
}

function shows({ place, value, version }: Shown, entry: Shown): boolean {
  return (
    place === entry.place &&
    (value === undefined || isSameValue(value, entry.value)) &&
    (version === undefined || version === entry.version)
  );
}
