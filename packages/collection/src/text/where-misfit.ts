import { types } from 'node:util';
import { nearestName } from '@flotilla/runtime';
import {
  type Comparable,
  type Condition,
  comparedContent,
  comparisonWith,
  fieldAt,
  isComparable,
  isRecord,
  kindOf,
  namesOf,
  pathOf,
  timeOfLimit,
} from '@flotilla/txn-format';
import { shown } from '../call-options.ts';
import { conditionIn } from '../rows/where.ts';

/** For a tool: why a limit or a value of `where` is of another kind than its field in all of these contents, if one is. */
export function misfitOfWhere(collection: string, where: unknown, contents: readonly Uint8Array[]): string | undefined {
  const condition = conditionOf(where);
  if (condition === undefined) return undefined;
  const values = contents.map((content) => comparedContent(content));
  for (const [path, operands] of Map.groupBy(operandsIn(condition), ({ path }) => path)) {
    const found = values.flatMap((value) => fieldAt(value, namesOf(path)));
    const stored = found.filter(isComparable);
    const what = path === '' ? 'the value' : `the field ${shown(path)}`;
    const fits = ({ operand }: Operand) => stored.map(comparisonWith(operand)).some((order) => !Number.isNaN(order));
    const [[field], [first]] = [stored, operands];
    if (field === undefined || first === undefined || operands.some(fits)) continue;
    const given = timeOfLimit(first.operand) === undefined ? described(first.operand) : 'a time';
    return `In collection ${shown(collection)} ${what} is stored as ${described(field)}, which the condition compares with ${given}. Values of different kinds never match.`;
  }
  return undefined;
}

/** For a tool: the first path of `where` that none of these contents has, with the path that may be meant. */
export function missingFieldOf(
  where: unknown,
  contents: readonly Uint8Array[],
): { readonly path: string; readonly meant: string | undefined } | undefined {
  const condition = conditionOf(where);
  if (condition === undefined || contents.length === 0) return undefined;
  const values = contents.map((content) => comparedContent(content));
  const found = (names: readonly string[]) => values.flatMap((value) => fieldAt(value, names));
  const isThere = (names: readonly string[]) => values.some((value) => isReached(fieldAt(value, names)));
  for (const path of pathsIn(condition)) {
    const names = namesOf(path);
    const at = names.findIndex((_, depth) => !isThere(names.slice(0, depth + 1)));
    if (at < 0) continue;
    const siblings = found(names.slice(0, at)).flatMap((one) => (isRecord(one) ? Object.keys(one as object) : []));
    const nearest = nearestName(names[at] as string, [...new Set(siblings)]);
    return { path, meant: nearest === undefined ? undefined : pathOf(names.with(at, nearest)) };
  }
  return undefined;
}

/** A path through an array gives `undefined` for each element that lacks the field. */
function isReached(field: unknown): boolean {
  return Array.isArray(field) ? field.length === 0 || field.some((one) => one !== undefined) : field !== undefined;
}

function conditionOf(where: unknown): Condition | undefined {
  return conditionIn({ decode: () => undefined, hasJsonValues: false, hasOwnCodec: false }, { where });
}

function pathsIn(condition: Condition): string[] {
  return 'path' in condition ? [condition.path] : [condition.of].flat().flatMap(pathsIn);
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
