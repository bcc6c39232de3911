/** The upper limit of `maxReplicas`, and so of the voters of a region. */
export const mostReplicas = 15;

/** The losses that a raft group of so many voters survives. */
export function lossesSurvivedBy(voters: number): number {
  return Math.floor((voters - 1) / 2);
}
