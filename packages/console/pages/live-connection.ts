import { aliveIntervalMs } from '../src/api/live.ts';

/** Receives the events of a live connection. */
export interface Listener<Topic> {
  readonly topics: readonly Topic[];
  readonly onValue: (topic: Topic, value: unknown) => void;
  readonly onFailure: (topic: string, message: string) => void;
  readonly onConnection: (isConnected: boolean) => void;
}

const reconnectMs = 1_000;
/** A node that is paused or cut off leaves its connections open, so only silence shows that it is gone. */
const silenceMs = 2.5 * aliveIntervalMs;

/**
 * Keeps a connection open while the page is visible, also across a restart of the node; returns a function that closes it. A hidden tab
 * costs the node nothing, and takes none of the six connections that a browser allows for one host.
 */
export function follow<Topic extends string>(query: string, listener: Listener<Topic>): () => void {
  const url = `api/live?${query}`;
  let source: EventSource | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const close = (): void => {
    clearTimeout(timer);
    source?.close();
  };
  const expectEvent = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => listener.onConnection(false), silenceMs);
  };
  const on = (event: string, handle: (data: string) => void): void => {
    source?.addEventListener(event, ({ data }: MessageEvent<string>) => {
      expectEvent();
      handle(data);
    });
  };
  const reconnect = (): void => {
    const isRefused = source?.readyState === EventSource.CLOSED;
    // A browser does not come back by itself to a server that has refused it, as a node does while it starts.
    close();
    timer = setTimeout(connect, reconnectMs);
    if (isRefused) void explainRefusal(url, listener);
    else listener.onConnection(false);
  };
  const connect = (): void => {
    close();
    if (document.hidden) return;
    source = new EventSource(url);
    expectEvent();
    for (const topic of listener.topics) on(topic, (data) => listener.onValue(topic, JSON.parse(data)));
    on('failure', (data) => {
      const { topic, message } = JSON.parse(data) as { topic: string; message: string };
      listener.onFailure(topic, message);
    });
    on('alive', () => listener.onConnection(true));
    on('open', () => {
      listener.onConnection(true);
      // Failures that still hold are sent again on the new connection.
      for (const topic of listener.topics) listener.onFailure(topic, '');
    });
    on('error', reconnect);
  };
  connect();
  document.addEventListener('visibilitychange', connect);
  return () => {
    document.removeEventListener('visibilitychange', connect);
    close();
  };
}

/** An `EventSource` hides the body of a refusal, which may name a missing permission; a plain request shows it. */
async function explainRefusal<Topic extends string>(url: string, listener: Listener<Topic>): Promise<void> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(reconnectMs) });
    if (response.ok) return await response.body?.cancel();
    const { error } = (await response.json()) as { readonly error: string };
    listener.onConnection(true);
    for (const topic of listener.topics) listener.onFailure(topic, String(error));
  } catch {
    listener.onConnection(false);
  }
}
