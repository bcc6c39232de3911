export { firstKeyError, type KeyErrorFields } from './answer-errors.ts';
export { wholeCallOpening } from './command-opening.ts';
export {
  earliestTimeOfPhysical,
  physicalAt,
  physicalInStretch,
  physicalMsIn,
  physicalPartOf,
  timeOfPhysical,
} from './timestamp-time.ts';
