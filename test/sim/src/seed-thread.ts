import { parentPort } from 'node:worker_threads';
import { playSeed } from './play-seed.ts';

/** What a thread is asked to play. */
export interface SeedTask {
  readonly seed: number;
  readonly profile: string;
}

// Says that it has loaded the simulation, and then answers each task with its outcome, one after the other.
parentPort?.on('message', ({ seed, profile }: SeedTask) => {
  // A seed that waits for something which never comes ends the thread, so that the pool can name it.
  parentPort?.unref();
  void playSeed(seed, profile).then((outcome) => {
    parentPort?.ref();
    parentPort?.postMessage(outcome);
  });
});
parentPort?.postMessage('ready');
