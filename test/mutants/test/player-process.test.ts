import { expect, it } from 'vitest';
import { PlayerProcess } from '../src/player-process.ts';

it('takes a stop during its start for an interruption, and not for a failure', async () => {
  const player = new PlayerProcess();
  const play = player.play({ profile: 'scenes', seed: 1 });
  player.stop();
  await expect(play).rejects.toThrow(/^stopped$/);
});
