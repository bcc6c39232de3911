import { useEffect, useState } from 'preact/hooks';
import { follow } from './live-connection.ts';

/** The live data of a page. */
export interface Live<Topics> {
  /** The newest value of each topic; undefined until the first has arrived. */
  readonly values: Partial<Topics>;
  /** Why a topic cannot be shown now. */
  readonly failures: Readonly<Record<string, string>>;
  /** Whether the node answers. */
  readonly isConnected: boolean;
}

/** For each topic, a function that merges an incremental event into the page's current value. */
export type Merges<Topics> = {
  readonly [Topic in keyof Topics]?: (change: never, before: Topics[Topic] | undefined) => Topics[Topic];
};

/** Follows topics of the node, over one connection, for as long as the page is shown. */
export function useLive<Topics extends object>(
  topics: readonly (keyof Topics & string)[],
  merges: Merges<Topics> = {},
): Live<Topics> {
  const [live, setLive] = useState<Live<Topics>>({ values: {}, failures: {}, isConnected: true });
  const query = topics.map((topic) => `topic=${topic}`).join('&');
  useEffect(() => {
    const onValue = (topic: keyof Topics & string, change: unknown): void => {
      setLive(({ values, failures }) => {
        const merge = merges[topic] as ((change: unknown, before: unknown) => unknown) | undefined;
        const value = merge === undefined ? change : merge(change, values[topic]);
        return { values: { ...values, [topic]: value }, failures, isConnected: true };
      });
    };
    const onFailure = (topic: string, message: string): void => {
      setLive((before) => {
        const others = Object.entries(before.failures).filter(([failed]) => failed !== topic);
        return { ...before, failures: Object.fromEntries(message === '' ? others : [...others, [topic, message]]) };
      });
    };
    const onConnection = (isConnected: boolean): void => {
      setLive((before) => (before.isConnected === isConnected ? before : { ...before, isConnected }));
    };
    return follow(query, { topics, onValue, onFailure, onConnection });
  }, [query]);
  return live;
}
