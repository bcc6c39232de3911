import { aliveIntervalMs } from '../src/api/live.ts';
import { errorOf, noAnswer, RequestError } from './request.ts';
import { sentence } from './sentence.ts';

/** Receives the events of a live connection. Each new connection begins with the whole value of every topic. */
export interface Listener<Topic> {
  readonly topics: readonly Topic[];
  readonly onValue: (topic: Topic, value: unknown) => void;
  /** Tells why a topic cannot be read, or with `undefined` that it can be read again. `atMs` is when its value was last known to be right. */
  readonly onError: (topic: Topic, error: RequestError | undefined, atMs: number) => void;
  /** Tells that the connection was closed because the tab is hidden. */
  readonly onPause: () => void;
}

const reconnectMs = 1_000;
/** A node that is paused or cut off leaves its connections open, so only silence shows that it is gone. */
const silenceMs = 2.5 * aliveIntervalMs;

/**
 * Keeps a connection open while the page is visible, also across a restart of the node; returns a function that closes it. A hidden tab
 * costs the node nothing, and takes none of the six connections that a browser allows for one host.
 */
export function follow<Topic extends string>(listener: Listener<Topic>): () => void {
  const url = `api/live?${listener.topics.map((topic) => `topic=${topic}`).join('&')}`;
  let source: EventSource | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let heardAtMs = Date.now();
  const close = (): void => {
    clearTimeout(timer);
    source?.close();
    source = undefined;
  };
  const failAll = (error: RequestError): void => {
    for (const topic of listener.topics) listener.onError(topic, error, heardAtMs);
  };
  const expectEvent = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      failAll(new RequestError(noAnswer));
      connect();
    }, silenceMs);
  };
  const on = (event: string, handle: (data: unknown) => void): void => {
    source?.addEventListener(event, ({ data }: MessageEvent<string>) => {
      heardAtMs = Date.now();
      expectEvent();
      handle(JSON.parse(data));
    });
  };
  const reconnect = async (failed: EventSource): Promise<void> => {
    const isRefused = failed.readyState === EventSource.CLOSED;
    // A browser does not come back by itself to a server that has refused it, as a node does while it starts.
    failed.close();
    const error = isRefused ? await refusalOf(url) : new RequestError(noAnswer);
    if (source !== failed) return;
    if (error !== undefined) failAll(error);
    close();
    timer = setTimeout(connect, reconnectMs);
  };
  const connect = (): void => {
    close();
    if (document.hidden) {
      listener.onPause();
      return;
    }
    const opened = new EventSource(url);
    source = opened;
    expectEvent();
    for (const topic of listener.topics) on(topic, (value) => listener.onValue(topic, value));
    on('failure', (data) => {
      const { topic, message } = data as { topic: Topic; message: string };
      listener.onError(topic, message === '' ? undefined : new RequestError(sentence(message)), heardAtMs);
    });
    on('alive', () => {});
    opened.addEventListener('error', () => void reconnect(opened));
  };
  connect();
  document.addEventListener('visibilitychange', connect);
  return () => {
    document.removeEventListener('visibilitychange', connect);
    close();
  };
}

/** An `EventSource` hides the body of a refusal, which may name a missing permission; a plain request shows it. */
async function refusalOf(url: string): Promise<RequestError | undefined> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(aliveIntervalMs) });
    if (!response.ok) return await errorOf(response);
    await response.body?.cancel();
    return undefined;
  } catch {
    return new RequestError(noAnswer);
  }
}
