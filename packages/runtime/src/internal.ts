export { callAddon, isDescendantOf, joinAddonGate, terminateThread } from './addon-gate.ts';
export { CloseWaits, type GiveUpReason } from './close-waits.ts';
export { Closing, type ClosingStep, closeOptionCheck, defaultCloseMs, SingleClose } from './closing.ts';
export { removeDrafts } from './durable-files.ts';
export type { AskConnection } from './links.ts';
export { StandardLog } from './standard-log.ts';
export { utf8TextFrom } from './utf8-text.ts';
