// A state is stored as a table of its objects, in JSON. So an object that the state holds twice is one object again after a load, and
// cycles and long chains are kept. Equal states have equal bytes.
//
//   table   [row of the state, further rows in the order in which they are met]
//   row     ['object' | 'bare', name, cell, …]   ['array' | 'set', cell, …]   ['map', cell, cell, …]   ['value', structured value in Base64]
//   cell    a string, a boolean, null, a finite number other than -0, or [the number of a row]
import { types } from 'node:util';
import { encodeStructured, isOfBuiltIn, isPlainArray, pathOf, strayKeyOf } from '@flotilla/collection';
import { isPlainObject } from '@flotilla/runtime';
import { decodeStructured } from '@flotilla/txn-format';

type Cell = string | number | boolean | null | [row: number];
type Row = [type: 'object' | 'bare' | 'array' | 'set' | 'map' | 'value', ...cells: Cell[]];

const maxShownSteps = 32;

/** @throws {TypeError} with the path of a part that would not come back as it is. */
export function encodeState(state: object): Uint8Array {
  const values: unknown[] = [state];
  /** For each value, the row and the place in that row at which it was first met. */
  const parents = [0];
  const places = [0];
  const numbers = new Map<unknown, number>([[state, 0]]);
  const rows: Row[] = [];
  const add = (row: Row, value: unknown): void => {
    if (isInline(value)) {
      row.push(value);
      return;
    }
    let number = numbers.get(value);
    if (number === undefined) {
      number = values.push(value) - 1;
      numbers.set(value, number);
      parents.push(rows.length);
      places.push(row.length - 1);
    }
    row.push([number]);
  };
  try {
    for (const value of values) rows.push(rowOf(value, add));
  } catch (error) {
    const steps: PropertyKey[] = [];
    for (let at = rows.length; at > 0; at = parents[at] as number) {
      steps.push(...stepsTo(rows[parents[at] as number] as Row, places[at] as number).reverse());
    }
    const path = pathOf(steps.reverse().slice(0, maxShownSteps));
    throw new TypeError(`state${path}${(error as Error).message.replace(/^value/, '')}`);
  }
  return Buffer.from(JSON.stringify(rows));
}

/** The inverse of `encodeState`. */
export function decodeState(bytes: Uint8Array): object {
  const rows = JSON.parse(new TextDecoder().decode(bytes)) as Row[];
  const values = rows.map(emptyValueOf);
  for (const [number, row] of rows.entries()) {
    const [type] = row;
    if (type === 'value') continue;
    const target = values[number];
    const at = (place: number): unknown => {
      const cell = row[place];
      return Array.isArray(cell) ? values[cell[0]] : cell;
    };
    for (let place = 1; place < row.length; place += 1) {
      if (type === 'array') (target as unknown[]).push(at(place));
      else if (type === 'set') (target as Set<unknown>).add(at(place));
      else if (type === 'map') (target as Map<unknown, unknown>).set(at(place), at(++place));
      else setProperty(target as Record<string, unknown>, row[place] as string, at(++place));
    }
  }
  return values[0] as object;
}

function isInline(value: unknown): value is Exclude<Cell, [number]> {
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0);
  return typeof value === 'string' || typeof value === 'boolean' || value === null;
}

function rowOf(value: unknown, add: (row: Row, value: unknown) => void): Row {
  const row: Row = [typeOf(value)];
  const [type] = row;
  if (type === 'value') return [type, Buffer.from(encodeStructured(value)).toString('base64')];
  const stray = strayKeyOf(value as object);
  if (stray !== undefined) throw new TypeError(`${pathOf([stray])}: such a property cannot be stored`);
  if (type === 'array') {
    const array = value as unknown[];
    for (let at = 0; at < array.length; at += 1) {
      if (array[at] === undefined && !(at in array))
        throw new TypeError(`[${at}]: a hole in an array cannot be stored`);
      add(row, array[at]);
    }
  } else if (type === 'set') {
    for (const element of value as Set<unknown>) add(row, element);
  } else {
    for (const [key, inner] of type === 'map' ? (value as Map<unknown, unknown>) : Object.entries(value as object)) {
      add(row, key);
      add(row, inner);
    }
  }
  return row;
}

function typeOf(value: unknown): Row[0] {
  if (isPlainObject(value)) return Object.getPrototypeOf(value) === null ? 'bare' : 'object';
  if (isPlainArray(value)) return 'array';
  if (types.isMap(value) && isOfBuiltIn(value, 'Map')) return 'map';
  return types.isSet(value) && isOfBuiltIn(value, 'Set') ? 'set' : 'value';
}

/** The elements of a Map or a Set have the paths that they have in `[...value]`. */
function stepsTo(row: Row, place: number): PropertyKey[] {
  if (row[0] === 'map') return [place >> 1, place & 1];
  return row[0] === 'array' || row[0] === 'set' ? [place] : [row[place] as string];
}

function emptyValueOf([type, first]: Row): unknown {
  if (type === 'value') return decodeStructured(Buffer.from(first as string, 'base64'));
  if (type === 'object') return {};
  if (type === 'array') return [];
  if (type === 'bare') return Object.create(null);
  return type === 'map' ? new Map() : new Set();
}

function setProperty(target: Record<string, unknown>, name: string, value: unknown): void {
  if (name !== '__proto__') target[name] = value;
  else Object.defineProperty(target, name, { value, configurable: true, enumerable: true, writable: true });
}
