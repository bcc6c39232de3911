export type { CallOutcome, StatusError } from './call-outcome.ts';
export { askByAnyRoute, type Question } from './link/ask-by-any-route.ts';
export { LinkWatcher, type LinkWatcherOptions } from './link/link-watcher.ts';
export type { OpenProbe, Probe as LinkProbe } from './link/probe.ts';
