import { livenessOptions, playLoneRelay } from '../liveness/liveness-simulation.ts';
import type { Scene } from './scene.ts';

/** Only the relay can vouch that the client's network works, and so that the silent leader is to be given up. */
export const loneRelay: Scene = {
  description: 'a client reaches one follower only, and the leader behind that relay stands still',
  get options() {
    return livenessOptions();
  },
  play: ({ cluster, trace }) => playLoneRelay(cluster, trace),
};
