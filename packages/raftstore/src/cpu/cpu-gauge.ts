/** Measures the CPU time of a store's process. */
export interface CpuGauge {
  /** The CPU time that all threads have used so far. */
  usedMs(): number;
  /**
   * Keeps the thread busy for `ms`, and resolves with the share of a core that the process got meanwhile, at most 1. Other work goes on,
   * unless the probe `isBlocking`. Never rejects.
   */
  probe(ms: number, isBlocking: boolean): Promise<number>;
}
