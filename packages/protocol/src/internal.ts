export {
  earliestTimeOfPhysical,
  physicalAt,
  physicalInStretch,
  physicalMsIn,
  physicalPartOf,
  timeOfPhysical,
} from './timestamp-time.ts';
