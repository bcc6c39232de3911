export { physicalMsIn, physicalPartOf } from '@flotilla/protocol/internal';
export { fieldsOfBounds, isWithinBounds } from './entry-rules.ts';
export { contentStartOf, hasTimeToLive } from './entry-value.ts';
export { holdsKey, holdsRange } from './key-encoding.ts';
export { type Condition, ConditionBudget, decodeCondition, encodeCondition } from './rows/condition.ts';
export { matcherOf, valueMatcherOf } from './rows/matcher.ts';
export { packPairs, unpackPairs } from './rows/packed-pairs.ts';
export { type RowOrder, RowSelection } from './rows/row-selection.ts';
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
export { tupleBehind, tuplePartsFrom } from './tuple-part.ts';
