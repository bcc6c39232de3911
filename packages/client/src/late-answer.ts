// A second copy of a request only adds to the load of a store that is slow. It helps when the region has another leader by now. So an attempt
// whose answer is late goes on for as long as the scheduler names the same leader, or, if the scheduler cannot tell, the store answers other
// requests. A connection that has died ends its attempts by itself.
import { joinAbort, type Timers } from '@flotilla/runtime';

/** How often a late attempt is looked at again. */
const recheckMs = 250;

/** What is known of the store that an attempt waits for. */
export interface AwaitedStore {
  /** Whether the scheduler names it as the region's leader; `undefined` if the scheduler does not tell. Never rejects. */
  leads(): Promise<boolean | undefined>;
  isAnswering(): boolean;
}

/** Why an attempt has ended whose answer was late. */
export class LateAnswerError extends Error {
  constructor() {
    super('the store did not answer in time');
  }
}

/** Makes an attempt, with a signal that aborts with `signal`, or when the answer is later than `lateMs` and waiting is of no use. */
export async function whileWorthWaiting<Outcome>(
  { lateMs, signal, timers }: { readonly lateMs: number; readonly signal: AbortSignal; readonly timers: Timers },
  store: AwaitedStore,
  attempt: (signal: AbortSignal) => Outcome | Promise<Outcome>,
): Promise<Outcome> {
  if (signal.aborted) return attempt(signal);
  const own = new AbortController();
  let [isLate, isOver] = [false, false];
  const unlisten = joinAbort(signal, () => own.abort(isLate ? new LateAnswerError() : signal.reason));
  const check = async (): Promise<void> => {
    isLate = true;
    const isWorthIt = (await store.leads()) ?? store.isAnswering();
    if (isOver) return;
    if (isWorthIt) timer = timers.after(recheckMs, () => void check());
    else own.abort(new LateAnswerError());
  };
  let timer = timers.after(lateMs, () => void check());
  try {
    return await attempt(own.signal);
  } finally {
    isOver = true;
    timer.cancel();
    unlisten();
  }
}
