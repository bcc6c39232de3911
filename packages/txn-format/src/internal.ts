export { physicalMsIn, physicalPartOf } from '@flotilla/protocol/internal';
export { fieldsOfBounds, incremented } from './entry-rules.ts';
export { contentStartOf, hasTimeToLive, maxContentBytes } from './entry-value.ts';
export { holdsKey, holdsRange } from './key-encoding.ts';
export {
  hasNumberText,
  isGivenRawJson,
  isNumberText,
  isRounded,
  type NumberText,
  numberTextOf,
  parseKeepingNumbers,
  roundingReason,
} from './patches/number-text.ts';
export { absentReason, applyPatch, isPatchPath, type Patch, type PatchRefusal, type Sum } from './patches/patch.ts';
export { isUnknownForm, packPatches, patchStored, type SentPatch, unpackPatches } from './patches/stored-patch.ts';
export { type Condition, ConditionBudget, decodeCondition, encodeCondition } from './rows/condition.ts';
export { matcherOf, valueMatcherOf } from './rows/matcher.ts';
export { packPairs, unpackPairs } from './rows/packed-pairs.ts';
export { PassSelection, type RowOrder } from './rows/pass-selection.ts';
export { isFieldPath, RowWorkError, rowWorkLimits } from './rows/row-work.ts';
export { type GroupTotals, Totals } from './rows/totals.ts';
export {
  countOnly,
  decodeTotalsSpec,
  encodeTotalsSpec,
  type Grouping,
  maxTimeZoneLength,
  type TotalsSpec,
} from './rows/totals-spec.ts';
export { collectionOfKey, shownRowKey } from './shown-key.ts';
export { structuredContent } from './structured-content.ts';
export { tupleBehind, tuplePartsFrom } from './tuple-part.ts';
