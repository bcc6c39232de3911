import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import { linkTiming } from './link-timing.ts';

/** A question that only one address can answer, and that may be repeated. */
export interface Question<Outcome> {
  readonly address: string;
  readonly ask: () => Promise<Outcome>;
  readonly isAnswer: (outcome: Outcome) => boolean;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Asks an address whose silence would be reported as a fact. An ordinary call waits only briefly for a relay, because another server may
 * serve it. This one waits until the link has tried every route, and asks again if a relay reaches the address.
 */
export async function askByAnyRoute<Outcome>(
  { address, ask, isAnswer, signal }: Question<Outcome>,
  runtime: Pick<Runtime, 'clock' | 'links' | 'timers'>,
): Promise<Outcome> {
  const { links } = runtime;
  const outcome = await ask();
  if (links === undefined || isAnswer(outcome)) return outcome;
  using deadline = new Deadline(runtime, { signal, timeoutMs: linkTiming.trialMs });
  await untilAborted(links.examine(address), deadline.signal).catch(() => {});
  return links.routeTo(address).type === 'relayed' ? ask() : outcome;
}
