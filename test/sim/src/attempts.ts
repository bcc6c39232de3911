import type { StoreChannels } from '@flotilla/client';

/** Makes a client's `through` that replaces the single requests, and leaves the streams as they are. */
export function withAttempts(
  attemptOver: (inner: StoreChannels) => StoreChannels['attempt'],
): (inner: StoreChannels) => StoreChannels {
  return (inner) => ({
    attempt: attemptOver(inner),
    stream: (storeId, method, request) => inner.stream(storeId, method, request),
    isAnswering: (storeId) => inner.isAnswering?.(storeId) === true,
    doubt: (storeId) => inner.doubt(storeId),
    close: () => inner.close(),
  });
}
