export { demandFor, demandOf } from './door/demands.ts';
export { Door, type DoorFigures, type DoorRules, defaultDoorRules, doorOf, openDoor } from './door/door.ts';
export type { Rank } from './door/ticket.ts';
export { handOver, type NodeDuties } from './hand-over.ts';
export { type Predecessors, sessionFileName } from './local-node/session-file.ts';
export { UpkeepFile, upkeepFileName } from './local-node/upkeep-file.ts';
export { sharingConnections } from './port-neighbour.ts';
