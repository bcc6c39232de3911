import { types } from 'node:util';
import {
  type Comparable,
  type Condition,
  comparedContent,
  comparisonWith,
  fieldAt,
  isComparable,
  kindOf,
  namesOf,
  timeOfLimit,
} from '@flotilla/txn-format';
import { shown } from '../call-options.ts';
import { conditionIn } from '../rows/where.ts';

/** For a tool: why a limit or a value of `where` is of another kind than its field in all of these contents, if one is. */
export function misfitOfWhere(collection: string, where: unknown, contents: readonly Uint8Array[]): string | undefined {
  const condition = conditionIn({ decode: () => undefined, hasJsonValues: false, hasOwnCodec: false }, { where });
  if (condition === undefined) return undefined;
  const values = contents.map((content) => comparedContent(content));
  for (const [path, operands] of Map.groupBy(operandsIn(condition), ({ path }) => path)) {
    const stored = values.flatMap((value) => fieldAt(value, namesOf(path))).filter(isComparable);
    const fits = ({ operand }: Operand) => stored.map(comparisonWith(operand)).some((order) => !Number.isNaN(order));
    const [[field], [first]] = [stored, operands];
    if (field === undefined || first === undefined || operands.some(fits)) continue;
    const what = path === '' ? 'the value' : `the field ${shown(path)}`;
    const given = timeOfLimit(first.operand) === undefined ? described(first.operand) : 'a time';
    return `In collection ${shown(collection)} ${what} is stored as ${described(field)}, which the condition compares with ${given}. Values of different kinds never match.`;
  }
  return undefined;
}

interface Operand {
  readonly path: string;
  readonly operand: Comparable;
}

function operandsIn(condition: Condition): Operand[] {
  switch (condition.op) {
    case 'all':
    case 'any':
      return condition.of.flatMap(operandsIn);
    case 'not':
      return operandsIn(condition.of);
    case 'oneOf':
      return condition.fields.filter(isComparable).map((operand) => ({ path: condition.path, operand }));
    case 'has':
    case 'record':
    case 'startsWith':
      return [];
    default:
      return [{ path: condition.path, operand: condition.field }];
  }
}

function described(value: Comparable): string {
  if (types.isUint8Array(value)) return 'bytes';
  return typeof value === 'object' ? 'a time' : `a ${kindOf(value)}`;
}
