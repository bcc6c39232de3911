import type { NodeSurvey } from '@flotilla/scheduler';

/**
 * Hears that a start begins to wait for other nodes. `waitsFor` tells at any moment for whom, in words that follow "waits for". What is
 * returned is disposed of when the wait ends.
 */
export type WaitListener = (waitsFor: () => string) => Disposable;

/** For whom a node waits that has not reached a leader of its scheduler. `others` are the addresses that it knows. */
export function awaitedNodes(others: readonly string[], survey: NodeSurvey, isEmpty: boolean): string {
  const goal = isEmpty ? 'a cluster to join, or all nodes that are to found one' : 'a majority of its cluster';
  const silent = survey.silentAmong(others);
  if (silent.length === 0) return `${goal}; no leader is known yet`;
  return `${goal}; ${silent.join(', ')} ${silent.length === 1 ? 'does' : 'do'} not answer`;
}
