import type { PlayRequest } from './player-message.ts';
import { type Play, PlayerProcess } from './player-process.ts';

/**
 * Plays seeds without a bug, for all hunts of a run. A seed has one history, so each is played once. The processes are kept, because
 * loading and compiling the simulation costs a new process more than a seed does.
 */
export class Controls {
  readonly #plays = new Map<string, Promise<Play>>();
  readonly #players: PlayerProcess[] = [];
  readonly #idlePlayers: PlayerProcess[] = [];

  /** @throws {Error} when a process does not come so far as to play. */
  play(request: PlayRequest): Promise<Play> {
    const key = `${request.profile} ${request.seed}`;
    const play = this.#plays.get(key) ?? this.#playAnew(request);
    this.#plays.set(key, play);
    return play;
  }

  /** Ends all processes. */
  stop(): void {
    for (const player of this.#players) player.stop();
  }

  async #playAnew(request: PlayRequest): Promise<Play> {
    const player = this.#takePlayer();
    const play = await player.play(request);
    // A seed that fails leaves its cluster behind in the process, where it could disturb later seeds.
    if (play.complaint === undefined) this.#idlePlayers.push(player);
    else player.stop();
    return play;
  }

  #takePlayer(): PlayerProcess {
    const idle = this.#idlePlayers.pop();
    if (idle !== undefined) return idle;
    const player = new PlayerProcess();
    this.#players.push(player);
    return player;
  }
}
