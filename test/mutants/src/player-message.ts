/** A request to a player process to play one seed. */
export interface PlayRequest {
  readonly profile: string;
  readonly seed: number;
}

/** How the seed ended: what the simulation complained of, if it did. */
export interface PlayAnswer {
  readonly seed: number;
  readonly failure: string | undefined;
  /** The CPU time that the seed used. */
  readonly cpuMs: number;
}

/** The CPU time after which a seed counts as endless; the longest seeds use a few seconds. */
export const seedCpuLimitMs = 60_000;
