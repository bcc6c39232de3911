import type { AttemptOutcome, StoreChannels } from '@flotilla/client';

type Outcome = AttemptOutcome<unknown>;

export const lostAnswer: Outcome = { type: 'broken', cause: new Error('the answer is lost') };

/** Channels on which `intercept` decides what becomes of the requests of one method; `count` begins with 1. */
export function intercepting(
  name: string,
  intercept: (send: () => Promise<Outcome>, count: number, request: unknown) => Promise<Outcome>,
) {
  let count = 0;
  return (inner: StoreChannels): StoreChannels => ({
    attempt(storeId, method, ...rest) {
      const send = () => inner.attempt(storeId, method, ...rest);
      if (!method.path.endsWith(name)) return send();
      count += 1;
      return intercept(send, count, rest[0]) as ReturnType<typeof send>;
    },
    stream: (...args) => inner.stream(...args),
    doubt: (storeId) => inner.doubt(storeId),
    close: () => inner.close(),
  });
}

/** Channels on which the first answer of a method is lost, once `meanwhile` has ended. */
export function losingFirstAnswer(name: string, meanwhile: () => Promise<unknown>) {
  return intercepting(name, async (send, count) => {
    const outcome = await send();
    if (count > 1) return outcome;
    await meanwhile();
    return lostAnswer;
  });
}
