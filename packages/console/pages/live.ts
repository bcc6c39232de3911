import { useEffect, useState } from 'preact/hooks';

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

const reconnectMs = 1_000;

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
    // Whatever failed before is told again on a new connection, if it still does.
    const onConnection = (isConnected: boolean): void => {
      setLive(({ values, failures }) => ({ values, failures: isConnected ? {} : failures, isConnected }));
    };
    return follow(query, { topics, onValue, onFailure, onConnection });
  }, [query]);
  return live;
}

interface Listener<Topic> {
  readonly topics: readonly Topic[];
  readonly onValue: (topic: Topic, value: unknown) => void;
  readonly onFailure: (topic: string, message: string) => void;
  readonly onConnection: (isConnected: boolean) => void;
}

/** Keeps a connection open, also across a restart of the node; returns a function that closes it. */
function follow<Topic extends string>(query: string, listener: Listener<Topic>): () => void {
  let source: EventSource;
  let next: ReturnType<typeof setTimeout> | undefined;
  const connect = (): void => {
    source = new EventSource(`/api/live?${query}`);
    for (const topic of listener.topics) {
      source.addEventListener(topic, ({ data }: MessageEvent<string>) => listener.onValue(topic, JSON.parse(data)));
    }
    source.addEventListener('failure', ({ data }: MessageEvent<string>) => {
      const { topic, message } = JSON.parse(data) as { topic: string; message: string };
      listener.onFailure(topic, message);
    });
    source.addEventListener('open', () => listener.onConnection(true));
    source.addEventListener('error', () => {
      listener.onConnection(false);
      // A browser does not come back to a server that has refused it, as a node does while it starts.
      source.close();
      clearTimeout(next);
      next = setTimeout(connect, reconnectMs);
    });
  };
  connect();
  return () => {
    clearTimeout(next);
    source.close();
  };
}
