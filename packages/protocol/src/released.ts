// The old forms that programs still import from this package. See `test/compat/README.md`.
import { physicalAt, physicalInStretch, physicalMsIn, physicalPartOf, timeOfPhysical } from './timestamp-time.ts';

/** The last physical part that timestamps had reached at a time. */
export const tickAt = physicalAt;

/** The physical part that a stretch has at a time. */
export const tickInStretch = physicalInStretch;

/** The physical part of a timestamp, which is no time. */
export const tickOf = physicalPartOf;

/** How far the physical part advances in a duration that begins with this lead. */
export const ticksIn = physicalMsIn;

/** What the clock showed when a physical part was reached. */
export const timeOfTick = timeOfPhysical;
