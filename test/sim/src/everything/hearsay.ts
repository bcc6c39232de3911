// One client writes two entries, and another learns of the second in a drawn way before it reads the first nearby. Among callers that all
// write and read the same keys this hardly ever matters: by then the reader has mostly learnt of something later.

import { oneOf } from '../draws.ts';
import type { Caller } from './caller.ts';
import { readCalls } from './read-calls.ts';
import { writeCalls } from './write-calls.ts';

/** These lie before the keys of every plan. */
const [earlier, later] = ['010', '020'];
const rounds = 4;
/** Conditions have the most ways through a client. */
const waysToLearn = ['conditional put', 'conditional put', 'conditional put', 'touch', 'update'] as const;

/** Plays a few rounds. The clients of both callers have to be ones that make no other calls. */
export async function playHearsay(writer: Caller, learner: Caller): Promise<void> {
  const { random } = learner;
  // The replicas get watermarks, and the client hears of one.
  await readCalls.get(learner, earlier);
  for (let round = 0; round < rounds; round += 1) {
    await writeCalls.put(writer, earlier);
    await writeCalls.put(writer, later);
    await writeCalls[oneOf(random, waysToLearn)](learner, later);
    await readCalls.get(learner, earlier);
  }
}
