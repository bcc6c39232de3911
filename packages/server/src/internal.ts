export { type Predecessors, sessionFileName } from './local-node/session-file.ts';
export { upkeepFileName } from './local-node/upkeep-file.ts';
