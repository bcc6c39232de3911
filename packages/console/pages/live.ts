import { useEffect, useState } from 'preact/hooks';
import { follow } from './live-connection.ts';
import { type Reading, readingOf } from './reading.ts';
import type { RequestError } from './request.ts';

/** The live data of a page. As a whole it has a value once any topic has one, and is stale while any topic is stale or has failed. */
export interface Live<Topics> extends Reading<Partial<Topics>> {
  /** The newest value of each topic; undefined until the first has arrived. */
  readonly values: Partial<Topics>;
  /** One topic by itself. */
  readonly of: <Topic extends keyof Topics & string>(topic: Topic) => Reading<Topics[Topic]>;
}

/** For each topic, a function that merges an incremental event into the page's current value. */
export type Merges<Topics> = {
  readonly [Topic in keyof Topics]?: (change: never, before: Topics[Topic] | undefined) => Topics[Topic];
};

interface TopicState {
  readonly value: unknown;
  readonly error: RequestError | undefined;
  readonly atMs: number;
  readonly isPaused: boolean;
}

const unread: TopicState = { value: undefined, error: undefined, atMs: 0, isPaused: false };

/** Follows topics of the node, over one connection, for as long as the page is shown. */
export function useLive<Topics extends object>(
  topics: readonly (keyof Topics & string)[],
  merges: Merges<Topics> = {},
): Live<Topics> {
  const [states, setStates] = useState<Readonly<Record<string, TopicState>>>({});
  useEffect(() => {
    const update = (topic: string, change: (before: TopicState) => Partial<TopicState>): void => {
      setStates((all) => {
        const before = all[topic] ?? unread;
        return { ...all, [topic]: { ...before, ...change(before) } };
      });
    };
    const endOfFresh = (before: TopicState, atMs: number): number => {
      return before.error === undefined && !before.isPaused ? atMs : before.atMs;
    };
    const stop = follow({
      topics,
      onValue: (topic, change) => {
        const merge = merges[topic] as ((change: unknown, before: unknown) => unknown) | undefined;
        update(topic, ({ value }) => ({ ...unread, value: merge ? merge(change, value) : change, atMs: Date.now() }));
      },
      onError: (topic, error, atMs) => update(topic, (before) => ({ error, atMs: endOfFresh(before, atMs) })),
      onPause: () => {
        for (const topic of topics)
          update(topic, (before) => ({ isPaused: true, atMs: endOfFresh(before, Date.now()) }));
      },
    });
    return () => {
      stop();
      setStates({});
    };
  }, [topics.join()]);

  const of = <Topic extends keyof Topics & string>(topic: Topic): Reading<Topics[Topic]> => {
    const { value, error, atMs, isPaused } = states[topic] ?? unread;
    return readingOf({ value: value as Topics[Topic] | undefined, error, atMs }, isPaused);
  };
  const known = topics.filter((topic) => of(topic).value !== undefined);
  const values = Object.fromEntries(known.map((topic) => [topic, of(topic).value])) as Partial<Topics>;
  const readings = topics.map(of);
  const stale = readings.filter(({ state }) => state === 'stale');
  const whole = {
    value: known.length === 0 ? undefined : values,
    error: readings.find(({ error }) => error !== undefined)?.error,
    atMs: Math.min(Date.now(), ...stale.map(({ atMs }) => atMs)),
  };
  return { ...readingOf(whole, stale.length > 0), values, of };
}
