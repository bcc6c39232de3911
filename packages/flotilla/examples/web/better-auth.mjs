// An adapter for Better Auth. Copy it into your project; ../../docs/web.md shows its use.
// Each model is a collection of structured values, with the id as its key.
import { randomUUID } from 'node:crypto';
import { createAdapterFactory } from 'better-auth/adapters';
import { getAuthTables } from 'better-auth/db';
import { allOf, gt, gte, lt, lte, not, oneOf, outside, startsWith } from 'flotilla';

const collectionOf = (db, model) => db.collection(`auth.${model}`, { values: 'structured' });

/** Whether the values fit into a key, and together into a row of an index. A zero character takes two bytes there. */
const fitsKey = (...values) => Buffer.byteLength(values.join('').replaceAll('\0', '00')) <= 7 * 1024;

/** The operators that nodes can check. */
const nodeTests = {
  eq: (value) => value,
  ne: not,
  lt,
  lte,
  gt,
  gte,
  in: oneOf,
  not_in: (values) => not(oneOf(values)),
  starts_with: startsWith,
};

/** The operators on text, which this process checks if nodes lack them or if case is to be ignored. */
const textTests = {
  eq: (text, [wanted]) => text === wanted,
  ne: (text, [wanted]) => text !== wanted,
  in: (text, wanted) => wanted.includes(text),
  not_in: (text, wanted) => !wanted.includes(text),
  contains: (text, [wanted]) => text?.includes(wanted),
  starts_with: (text, [wanted]) => text?.startsWith(wanted),
  ends_with: (text, [wanted]) => text?.endsWith(wanted),
};

const ignoresCase = ({ mode, operator, value }) =>
  mode === 'insensitive' && operator in textTests && [value].flat().every((one) => typeof one === 'string');
const isForNodes = (clause) => clause.operator in nodeTests && !ignoresCase(clause);

function textTestOf(clause) {
  // The lower case of Σ depends on whether a word ends there.
  const fold = (text) => (ignoresCase(clause) ? text.toLowerCase().replaceAll('ς', 'σ') : text);
  const wanted = [clause.value].flat().map(fold);
  return ({ [clause.field]: field }) =>
    textTests[clause.operator](typeof field === 'string' ? fold(field) : undefined, wanted);
}

/** The indexes that Better Auth's schema asks for, by the name of their model. Unique ones come first. */
function indexesOf(options) {
  const byModel = new Map();
  for (const [key, { modelName, fields, indexes = [] }] of Object.entries(getAuthTables(options))) {
    const ofOneField = Object.entries(fields)
      .filter(([, { unique, index, references }]) => unique || index || references)
      .map(([name, { unique }]) => ({ fields: [name], unique }));
    // Every sign-in through a provider makes this lookup, but the schema has no index for it.
    const ofProviders = key === 'account' ? [{ fields: ['providerId', 'accountId'] }] : [];
    const wanted = [...ofOneField, ...indexes, ...ofProviders].map(({ fields: names, unique }) => {
      const on = names.map((name) => fields[name].fieldName ?? name);
      return { name: `${unique ? 'unique-' : ''}${on.join('-')}`, on, unique: Boolean(unique) };
    });
    byModel.set(
      modelName,
      wanted.toSorted((one, other) => other.unique - one.unique),
    );
  }
  return byModel;
}

/** Creates the indexes that are missing. Call it at every start, with the options that `betterAuth` gets. */
export async function createAuthIndexes(db, options) {
  for (const [model, indexes] of indexesOf(options))
    for (const { name, on, unique } of indexes) await collectionOf(db, model).createIndex(name, { on, unique });
}

/** The ranges that hold all rows which meet the clauses: those of ids, those of an index, or else the whole collection. */
function rangesOf(rows, indexes, clauses) {
  const valuesOf = (field) => {
    const clause = clauses.find(
      (one) => one.field === field && ['eq', 'in'].includes(one.operator) && ![one.value].flat().includes(null),
    );
    return clause && [...new Set([clause.value].flat())];
  };
  const ids = valuesOf('id');
  if (ids) return ids.filter((id) => fitsKey(id)).map((id) => ({ source: rows, range: { equals: String(id) } }));
  // An index lacks the rows without one of its fields, so it serves only a query that names them all.
  const index = indexes.find(({ on }) => on.every(valuesOf));
  if (!index) return [{ source: rows, range: {} }];
  return index.on
    .reduce((tuples, field) => tuples.flatMap((tuple) => valuesOf(field).map((value) => [...tuple, value])), [[]])
    .filter((equals) => fitsKey(...equals))
    .map((equals) => ({ source: rows.by(index.name), range: { equals } }));
}

/** The reads that answer a query. All its AND clauses must hold and one of its OR clauses, so each of those has reads of its own. */
function readsOf(rows, indexes, clauses) {
  const required = clauses.filter(({ connector }) => connector !== 'OR');
  const choices = clauses.filter(({ connector }) => connector === 'OR');
  return (choices.length === 0 ? [required] : choices.map((choice) => [...required, choice])).flatMap((all) => {
    const forNodes = all.filter(isForNodes);
    const tests = all.filter((clause) => !isForNodes(clause)).map(textTestOf);
    const conditions = forNodes.map(({ field, operator, value }) => ({ [field]: nodeTests[operator](value) }));
    const where = conditions.length === 0 ? {} : allOf(...conditions);
    return rangesOf(rows, indexes, forNodes).map(({ source, range }) => ({
      source,
      query: { ...range, where },
      tests,
    }));
  });
}

async function rowsOf(reads, limit = Infinity) {
  const found = new Map();
  for (const { source, query, tests } of limit > 0 ? reads : []) {
    const isExact = tests.length === 0 && limit < Infinity;
    for await (const { key, value } of source.scan(isExact ? { ...query, limit } : query)) {
      if (tests.every((test) => test(value))) found.set(key, value);
      if (found.size >= limit) return [...found.values()];
    }
  }
  return [...found.values()];
}

/** A missing field is the lowest value. */
function compare(one = null, other = null) {
  if (one === null || other === null) return Number(other === null) - Number(one === null);
  return Number(one > other) - Number(one < other);
}

/** The program may call Better Auth from a transaction of its own, of which these calls are no part. */
const allOutside = (calls) =>
  Object.fromEntries(Object.entries(calls).map(([name, call]) => [name, (query) => outside(() => call(query))]));

/** Better Auth calls its secondary storage and its hooks within `work`, and those may use the database without the adapter. */
const transact = (db, work) => outside(() => db.transaction((tx) => outside(() => work(tx))));

/** The adapter whose calls join the transaction `joined`, if there is one. */
function adapterOf(db, options, indexes, joined) {
  // The writes of one transaction take turns, or two changes of one row would start from the same value.
  let turn = Promise.resolve();
  function writing(work) {
    if (!joined) return db.transaction(work);
    const done = turn.then(() => work(joined));
    turn = done.catch(() => {});
    return done;
  }

  const adapter = ({ getFieldName, getFieldAttributes }) => {
    function reads({ model, where = [] }, tx = joined) {
      // A filter from a query string has its dates as text, which would compare with no Date.
      const typed = where.map((clause) =>
        typeof clause.value === 'string' && getFieldAttributes({ model, field: clause.field }).type === 'date'
          ? { ...clause, value: new Date(clause.value) }
          : clause,
      );
      const rows = collectionOf(db, model);
      return readsOf(tx ? tx.in(rows) : rows, indexes.get(model) ?? [], typed);
    }

    /** An index would refuse the row only at the commit, where Better Auth does not expect an error. */
    function put(model, rows, row) {
      const overfull = indexes.get(model)?.find(({ on }) => !fitsKey(row.id, ...on.map((field) => row[field])));
      if (overfull) throw new Error(`too long for an index: ${overfull.on.join(', ')} of ${model}`);
      rows.put(String(row.id), row);
    }

    async function insert(model, rows, row) {
      if (await rows.has(String(row.id))) throw new Error(`a row with the id ${row.id} exists`);
      put(model, rows, row);
      return row;
    }

    /**
     * Replaces up to `limit` matching rows by what `next` gives, and deletes them for `undefined`. These are puts and no patches, so that
     * the later of two concurrent calls runs again, and checks its condition again.
     */
    const replace = (query, limit, next) =>
      writing(async (tx) => {
        const rows = tx.in(collectionOf(db, query.model));
        const results = [];
        for (const old of await rowsOf(reads(query, tx), limit)) {
          const row = next(old);
          if (row?.id === old.id) put(query.model, rows, row);
          else {
            rows.delete(String(old.id));
            if (row) await insert(query.model, rows, row);
          }
          results.push(row ?? old);
        }
        return results;
      });
    // A call for one row that has lost its condition must not hit just any row.
    const replaceOne = async (query, next) => (await replace(query, query.where.length > 0 ? 1 : 0, next))[0] ?? null;

    return allOutside({
      // With `generateId: false`, or a function that returns `false`, the database has to make the id.
      create: ({ model, data }) =>
        writing((tx) => insert(model, tx.in(collectionOf(db, model)), { ...data, id: data.id || randomUUID() })),
      findOne: async (query) => (await rowsOf(reads(query), 1))[0] ?? null,
      async findMany({ limit, offset = 0, sortBy, select, ...query }) {
        const nameOf = (field) => getFieldName({ model: query.model, field });
        const found = await rowsOf(reads(query), sortBy ? Infinity : offset + limit);
        if (sortBy) {
          const [field, sign] = [nameOf(sortBy.field), sortBy.direction === 'desc' ? -1 : 1];
          found.sort((one, other) => sign * compare(one[field], other[field]));
        }
        const page = found.slice(offset, offset + limit);
        if (!select?.length) return page;
        return page.map((row) => Object.fromEntries(select.map(nameOf).map((field) => [field, row[field]])));
      },
      async count(query) {
        const all = reads(query);
        if (all.length === 1 && all[0].tests.length === 0) return all[0].source.count(all[0].query);
        return (await rowsOf(all)).length;
      },
      update: (query) => replaceOne(query, (row) => ({ ...row, ...query.update })),
      updateMany: async (query) => (await replace(query, Infinity, (row) => ({ ...row, ...query.update }))).length,
      incrementOne: (query) =>
        replaceOne(query, (row) => {
          const sums = Object.entries(query.increment).map(([field, step]) => [field, (row[field] ?? 0) + step]);
          return { ...row, ...Object.fromEntries(sums), ...query.set };
        }),
      consumeOne: (query) => replaceOne(query, () => undefined),
      delete: async (query) => void (await replaceOne(query, () => undefined)),
      deleteMany: async (query) => (await replace(query, Infinity, () => undefined)).length,
    });
  };

  const config = {
    adapterId: 'flotilla',
    supportsArrays: true,
    supportsJSON: true,
    supportsNumericIds: false,
    transaction: joined ? false : (work) => transact(db, (tx) => work(adapterOf(db, options, indexes, tx))),
  };
  return createAdapterFactory({ config, adapter })(options);
}

/** The option `database` of `betterAuth`. */
export const flotillaAdapter = (db) => (options) => adapterOf(db, options, indexesOf(options));
