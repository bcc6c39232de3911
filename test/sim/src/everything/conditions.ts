// The conditions that callers give as `where`, each with a plain function by which the checker judges it.

import type { Random } from '@flotilla/runtime';
import { allOf, anyOf, gt, gte, has, lt, not, oneOf, startsWith, type Where } from '@flotilla/transaction';
import type { User } from '../index-models.ts';

/** A condition on the items. */
export interface ConditionModel {
  readonly name: string;
  readonly where: Where<User>;
  holds(user: User): boolean;
}

/** Each holds for some of the values that callers write, so that entries enter and leave it all the time. */
const conditions: readonly ConditionModel[] = [
  { name: 'team 1', where: { team: 1 }, holds: ({ team }) => team === 1 },
  { name: 'not team 0', where: { team: not(0) }, holds: ({ team }) => team !== 0 },
  {
    name: 'team 0 or 2, not gone',
    where: { team: oneOf([0, 2]), isGone: null },
    holds: ({ isGone, team }) => (team === 0 || team === 2) && isGone === undefined,
  },
  {
    name: 'an alias with a',
    where: { aliases: has(startsWith('a')) },
    holds: ({ aliases = [] }) => aliases.some((alias) => alias.startsWith('a')),
  },
  {
    name: 'team above 1, or email 1 to 3',
    where: anyOf({ team: gt(1) }, { email: allOf(gte(1), lt(4)) }),
    holds: ({ email = 0, team = 0 }) => team > 1 || (email >= 1 && email < 4),
  },
];

/** One of the conditions. */
export function drawCondition(random: Random): ConditionModel {
  return conditions[random.integer(0, conditions.length)] as ConditionModel;
}
