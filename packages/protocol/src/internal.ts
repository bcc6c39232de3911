export { physicalAt, physicalInStretch, physicalMsIn, physicalPartOf, timeOfPhysical } from './timestamp-time.ts';
