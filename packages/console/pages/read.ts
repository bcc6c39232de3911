import { QueryClient, useQuery } from '@tanstack/preact-query';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type Reading, readingOf } from './reading.ts';
import { get, post, type Query, type RequestError } from './request.ts';

/** The pause before a failed read is repeated. */
const repeatMs = 2_000;
/** A repeated read that takes longer than this makes its view stale. */
const patienceMs = 5_000;
/** How long a view may show what a change has outdated before it says so. */
export const outdatedMs = 700;

/** The cache of all reads. It keeps an answer only while a view shows it. */
export const queryClient = new QueryClient({
  defaultOptions: {
    // A node on this machine answers while the browser believes that it is offline.
    queries: { networkMode: 'always', retry: false, gcTime: 0, staleTime: Infinity, refetchOnMount: 'always' },
    mutations: { networkMode: 'always', gcTime: 0 },
  },
});

/** The options of a read. */
export interface ReadOptions {
  /** Reads again this long after each answer, while the tab is visible. */
  readonly everyMs?: number | undefined;
  /** While this is false, nothing is asked and the state is `loading`. */
  readonly isEnabled?: boolean | undefined;
  /** Makes the read a POST with this body. */
  readonly body?: unknown;
}

/** Reads a path: anew when the query changes, after every change, and after a failure until the node answers. */
export function useRead<Answer>(path: string, query: Query = {}, options: ReadOptions = {}): Reading<Answer> {
  const { everyMs, isEnabled = true, body } = options;
  // The library forgets an error as soon as it tries again, and the view would flicker.
  const lastError = useRef<RequestError | undefined>(undefined);
  const result = useQuery<Answer, RequestError>(
    {
      queryKey: [path, query, body],
      queryFn: ({ signal }) => (body === undefined ? get(path, query, signal) : post(path, body, signal)),
      enabled: isEnabled,
      refetchInterval: ({ state }) => (state.error?.isFinal === false ? repeatMs : (everyMs ?? false)),
      refetchOnWindowFocus: everyMs !== undefined && 'always',
    },
    queryClient,
  );
  const { data, dataUpdatedAt, error, errorUpdatedAt, isFetching, isStale } = result;
  lastError.current = error ?? (errorUpdatedAt > dataUpdatedAt ? lastError.current : undefined);
  const isBehind = useLasting(isFetching && data !== undefined, isStale ? outdatedMs : patienceMs);
  return readingOf({ value: data, error: lastError.current, atMs: dataUpdatedAt }, isBehind);
}

/** Reads all that is shown again; resolves when the answers are there. */
export async function readAgain(): Promise<void> {
  // The library would let a first read go on, although its answer may be older than this call.
  await queryClient.cancelQueries();
  await queryClient.invalidateQueries();
}

/** Whether a condition has held for some time. */
function useLasting(holds: boolean, ms: number): boolean {
  const [hasLasted, setLasted] = useState(false);
  useEffect(() => {
    if (!holds) return setLasted(false);
    const timer = setTimeout(() => setLasted(true), ms);
    return () => clearTimeout(timer);
  }, [holds, ms]);
  return holds && hasLasted;
}
