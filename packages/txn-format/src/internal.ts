export { physicalMsIn, physicalPartOf } from '@flotilla/protocol/internal';
export { fieldsOfBounds, isWithinBounds } from './entry-rules.ts';
export { contentStartOf, hasTimeToLive } from './entry-value.ts';
export { holdsKey } from './key-encoding.ts';
export { tupleBehind, tuplePartsFrom } from './tuple-part.ts';
