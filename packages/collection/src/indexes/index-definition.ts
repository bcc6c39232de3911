// Between the options of `createIndex` and an index as the catalog has it.
import { isPlainObject } from '@flotilla/runtime';
import {
  catalogLimits,
  conditionOf,
  type FieldCondition,
  type FieldKind,
  fieldOfCondition,
  isComparable,
  isFieldPath,
  plainField,
  type StoredIndex,
} from '@flotilla/txn-format';
import { checkOptions, invalid, shown } from '../call-options.ts';
import { checkPathLength } from '../path-length.ts';
import { textOfField } from './field-text.ts';
import type { IndexField, IndexFieldInfo, IndexInfo } from './index-calls.ts';

/** What decides the rows of an index. */
export type IndexDefinition = Pick<StoredIndex, 'kind' | 'on' | 'unique'>;

type DefinitionInfo = Pick<IndexInfo, 'fields' | 'on' | 'unique' | 'where'>;

interface Field {
  readonly path: string;
  readonly kind: FieldKind;
}

const kindNames = ['each', 'ignoreCase', 'nulls', 'descending'] as const;
const fieldOptions = { path: true, keyPart: true, ...plainField };
const pathExample = "a path such as 'email' or 'profile.joined'";

/**
 * The definition in the options of `createIndex`. It has a kind only if it needs one.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export function definitionIn(options: { readonly [Name in 'on' | 'unique' | 'where']?: unknown }): IndexDefinition {
  const { unique = false } = options;
  const fields = fieldsIn(options.on);
  const where = conditionsIn(options.where);
  if (typeof unique !== 'boolean') throw invalid(`unique: must be true or false, got ${shown(unique)}`);
  const on = fields.map(({ path }) => path);
  if (where.length === 0 && fields.every(({ kind }) => namesOf(kind).length === 0 && kind.keyPart === undefined))
    return { on, unique };
  return { on, unique, kind: { fields: fields.map(({ kind }) => kind), where } };
}

/** Whether two definitions give the same rows. */
export function isSameDefinition(left: IndexDefinition, right: IndexDefinition): boolean {
  const textOf = ({ kind, on, unique }: IndexDefinition) =>
    JSON.stringify([
      on,
      unique,
      kind?.fields.map((field) => [namesOf(field), field.keyPart]),
      kind?.where.map(({ path, text, type }) => [path, type, text]),
    ]);
  return textOf(left) === textOf(right);
}

/** A definition as `indexes` gives it. */
export function infoOfDefinition({ kind, on, unique }: IndexDefinition): DefinitionInfo {
  if (kind === undefined) return { on, unique };
  const fields = on.map((path, at): IndexFieldInfo => {
    const field = kind.fields[at] as FieldKind;
    const options = namesOf(field).map((name) => [name, true]);
    return { path, ...(field.keyPart !== undefined && { keyPart: field.keyPart }), ...Object.fromEntries(options) };
  });
  if (kind.where.length === 0) return { on, unique, fields };
  const where = Object.fromEntries(kind.where.map((condition) => [condition.path, fieldOfCondition(condition)]));
  return { on, unique, fields, where };
}

/** The option `on` that gives the fields of a definition. */
export function givenFieldsOf(definition: IndexDefinition): readonly IndexField[] {
  const { fields, on } = infoOfDefinition(definition);
  const givenOf = ({ keyPart, path, ...options }: IndexFieldInfo) => {
    if (keyPart !== undefined) return { keyPart, ...options } as IndexField;
    return Object.keys(options).length === 0 ? path : { path, ...options };
  };
  return fields?.map(givenOf) ?? on;
}

/** A definition as a program gives it to `createIndex`, for a message. */
export function optionsText(definition: IndexDefinition): string {
  const { unique, where } = infoOfDefinition(definition);
  const given = givenFieldsOf(definition);
  return `{ on: ${JSON.stringify(given)}, unique: ${unique}${where === undefined ? '' : `, where: ${shown(where)}`} }`;
}

/** The fields and conditions of an index in one line for people, such as `tags (each), createdAt where deletedAt = null`. */
export function indexText({ fields, on, where = {} }: Pick<IndexInfo, 'fields' | 'on' | 'where'>): string {
  const texts = on.map((path, at) => {
    const options = kindNames.filter((name) => fields?.[at]?.[name] === true);
    return options.length === 0 ? path : `${path} (${options.join(', ')})`;
  });
  const conditions = Object.entries(where).map(([path, field]) => `${path} = ${textOfField(field)}`);
  return texts.join(', ') + (conditions.length === 0 ? '' : ` where ${conditions.join(' and ')}`);
}

/** An `IndexInfo` that JSON can hold: the values of `where` are texts, as people type them. */
export function indexAsJson(info: IndexInfo): Omit<IndexInfo, 'where'> & { readonly where?: Record<string, string> } {
  const { where, ...rest } = info;
  if (where === undefined) return rest;
  const texts = Object.entries(where).map(([path, field]) => [path, textOfField(field)]);
  return { ...rest, where: Object.fromEntries(texts) };
}

/** Why an index cannot hold what an entry has at one of the positions of `StoredIndex.arrayFields`, and what to do. */
export function arrayFlaw({ kind, name, on }: StoredIndex, at: number): string {
  const path = shown(on[at] ?? kind?.where[at - on.length]?.path);
  const index = `index ${shown(name)}`;
  if (kind?.fields[at]?.each === true) {
    const remedy = `use an index with a path such as ${shown(`${on[at]}.id`)} in its place`;
    return `${index} cannot hold the elements of the field ${path} that are objects or arrays; ${remedy}`;
  }
  const cause = at < on.length ? '' : ', because where compares the whole field';
  const remedy = `use an index with { path: ${path}, each: true } in its place`;
  return `${index} cannot hold an array or a Set in the field ${path}${cause}; ${remedy}`;
}

/** As `arrayFlaw`, for what `IndexRows.unorderedPartOf` gives. */
export function unorderedFlaw({ name, on, unique }: StoredIndex, part: 'value' | number): string {
  const index = `index ${shown(name)}`;
  if (part === 'value')
    return `${index} finds no fields in a value that is neither JSON nor structured; keep such values in a collection without indexes`;
  const field = `the field ${shown(on[part])}`;
  if (!unique) return `${index} cannot sort a Temporal.Duration in ${field}; store a number, such as milliseconds`;
  const remedy = 'store a string or a number there, or index the fields inside an object by their paths';
  return `${index} is unique, and cannot compare an object, NaN or a Temporal.Duration in ${field}; ${remedy}`;
}

/** The warnings about the entries that a release up to 0.8 has left out of an index. */
export function omissionWarnings(
  collection: string,
  index: StoredIndex,
  arrayFields: readonly number[],
  unorderedParts: readonly ('value' | number)[] = [],
): string[] {
  const flaws = [
    ...arrayFields.map((at) => arrayFlaw(index, at)),
    ...unorderedParts.map((part) => unorderedFlaw(index, part)),
  ];
  return flaws.map((flaw) => `Lookups miss entries of collection ${shown(collection)}: ${flaw}.`);
}

function namesOf(kind: FieldKind): (typeof kindNames)[number][] {
  return kindNames.filter((name) => kind[name]);
}

function fieldsIn(on: unknown): Field[] {
  const given: unknown[] = Array.isArray(on) ? [...on] : [on];
  for (const field of given) checkPathLength('on', field);
  const isField = (field: unknown) => isPath(field) || isPlainObject(field);
  if (given.length === 0 || given.length > catalogLimits.fields || !given.every(isField)) {
    const wanted = `${pathExample}, an object with such a path or a keyPart, or an array of 1 to ${catalogLimits.fields} of these`;
    throw invalid(`on: expected ${wanted}; got ${shown(on)}`);
  }
  const fields = given.map((field) => fieldIn(typeof field === 'string' ? { path: field } : (field as object)));
  const withEach = fields.filter(({ kind }) => kind.each).map(({ path }) => path);
  if (withEach.length > 1) throw invalid(`on: only one field of an index can have each, got ${shown(withEach)}`);
  return fields;
}

function fieldIn(field: { readonly [Name in keyof typeof fieldOptions]?: unknown }): Field {
  checkOptions('on', field, fieldOptions);
  const { keyPart } = field;
  const { path = keyPart === undefined ? undefined : `key:${keyPart}` } = field;
  if (keyPart !== undefined) checkKeyPart(field);
  checkPathLength('on', path);
  if (!isPath(path)) throw invalid(`on: expected ${pathExample} as the path of a field, got ${shown(path)}`);
  const kind = { ...plainField, ...(keyPart !== undefined && { keyPart: keyPart as number }) };
  for (const name of kindNames) {
    const { [name]: isSet = false } = field;
    if (typeof isSet !== 'boolean') throw invalid(`on: ${name} must be true or false, got ${shown(isSet)}`);
    kind[name] = isSet;
  }
  return { path, kind };
}

/** The path that `indexes` gives for a part of the key may come back with it. */
function checkKeyPart({ each, keyPart, path }: { readonly [Name in keyof typeof fieldOptions]?: unknown }): void {
  if (!Number.isSafeInteger(keyPart) || (keyPart as number) < 0)
    throw invalid(`on: keyPart is the position of a part of the key, from 0; got ${shown(keyPart)}`);
  if (path !== undefined && path !== `key:${keyPart}`) throw invalid('on: a field has a path or a keyPart, not both');
  if (each === true) throw invalid('on: a part of a key has no elements, so keyPart cannot be combined with each');
}

/** Sorted, so that the order of the properties makes no other index. */
function conditionsIn(where: unknown): FieldCondition[] {
  if (where === undefined) return [];
  if (!isPlainObject(where) || Object.keys(where).length > catalogLimits.conditions) {
    throw invalid(
      `where: expected an object of up to ${catalogLimits.conditions} paths and values, got ${shown(where)}`,
    );
  }
  return Object.keys(where)
    .sort()
    .map((path) => conditionIn(path, where[path]));
}

function conditionIn(path: string, field: unknown): FieldCondition {
  checkPathLength('where', path);
  if (!isPath(path)) throw invalid(`where: expected ${pathExample}, got ${shown(path)}`);
  if (field !== null && !isComparable(field)) {
    const wanted = 'null, a string, a number, a bigint, a boolean, bytes, a Date or a Temporal value';
    throw invalid(`where: ${shown(path)} can only be compared with ${wanted}; got ${shown(field)}`);
  }
  const condition = conditionOf(path, field);
  if (condition.text.length <= catalogLimits.conditionLength) return condition;
  throw invalid(`where: the value of ${shown(path)} is longer than ${catalogLimits.conditionLength} characters`);
}

function isPath(path: unknown): path is string {
  return isFieldPath(path) && path !== '';
}
