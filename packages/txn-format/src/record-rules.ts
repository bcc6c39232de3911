// Checks for the fields of JSON records that a user can write and a node reads. Such a record is input, as a request is.

/** Gives the value that a piece of parsed JSON stands for. @throws {Error} if the piece breaks the rule. */
export type RecordRule<Value> = (json: unknown) => Value;

/** A rule for each field of a record. A field without a rule does not compile. */
export type FieldRules<Fields> = { readonly [Name in keyof Fields]-?: RecordRule<Fields[Name]> };

/** A value for which `isValid` holds. */
export function valid<Value>(isValid: (json: unknown) => json is Value): RecordRule<Value> {
  return (json) => (isValid(json) ? json : refuse());
}

/** True or false. */
export const flag: RecordRule<boolean> = valid((json) => typeof json === 'boolean');

/** A whole number of at least 0. */
export const count: RecordRule<number> = valid(
  (json): json is number => Number.isSafeInteger(json) && (json as number) >= 0,
);

/** Text of up to `maxLength` characters. */
export function text(maxLength: number): RecordRule<string> {
  return valid((json): json is string => typeof json === 'string' && json.length <= maxLength);
}

/** One of the given values. */
export function oneOf<const Value>(...values: Value[]): RecordRule<Value> {
  return valid((json): json is Value => values.includes(json as Value));
}

/** A rule with a further condition, which is checked after the rule's own. */
export function also<Value>(rule: RecordRule<Value>, holds: (value: Value) => boolean): RecordRule<Value> {
  return (json) => {
    const value = rule(json);
    return holds(value) ? value : refuse();
  };
}

/** Up to `maxItems` items. */
export function list<Item>(maxItems: number, item: RecordRule<Item>): RecordRule<readonly Item[]> {
  return (json) => (Array.isArray(json) && json.length <= maxItems ? json.map((one) => item(one)) : refuse());
}

/** Exactly two items. */
export function pair<Item>(item: RecordRule<Item>): RecordRule<readonly [Item, Item]> {
  return (json) => (Array.isArray(json) && json.length === 2 ? [item(json[0]), item(json[1])] : refuse());
}

/** A field that may be left out. */
export function optional<Value>(rule: RecordRule<Value>): RecordRule<Value | undefined> {
  return (json) => (json === undefined ? undefined : rule(json));
}

/** Gives `fallback` for what breaks the rule, so that the rest of the record still counts. */
export function orElse<Value>(rule: RecordRule<Value>, fallback: Value): RecordRule<Value> {
  return (json) => {
    try {
      return rule(json);
    } catch {
      return fallback;
    }
  };
}

/** An object. Fields without a rule are left out, so that a node never writes them back. */
export function record<Fields>(rules: FieldRules<Fields>): RecordRule<Fields> {
  const fields = Object.entries<RecordRule<unknown>>(rules);
  return (json) => {
    if (typeof json !== 'object' || json === null) return refuse();
    const given = json as Readonly<Record<string, unknown>>;
    return Object.fromEntries(fields.map(([name, rule]) => [name, rule(given[name])])) as Fields;
  };
}

function refuse(): never {
  throw new Error('the record breaks a rule');
}
