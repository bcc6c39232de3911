import { ValidationError } from '../coordination-error.ts';

/** A schema of zod, as far as configuration uses it. Zod's own type would fit only the schemas of the one release that Flotilla installs. */
export interface ConfigSchema<T = unknown> {
  safeParse(
    value: unknown,
  ):
    | { readonly success: true; readonly data: T }
    | { readonly success: false; readonly error: { readonly issues: readonly ConfigSchemaIssue[] } };
}

interface ConfigSchemaIssue {
  readonly path: readonly PropertyKey[];
  readonly message: string;
}

/** A schema for the values of one key, or of all keys that begin with a prefix. */
export type ConfigSchemaRule = (
  | { readonly key: string; readonly prefix?: undefined }
  | { readonly prefix: string; readonly key?: undefined }
) & {
  readonly schema: ConfigSchema;
  /** Whether the schema judges the parsed JSON, as it does unless told, or the text itself. */
  readonly format?: 'json' | 'text';
};

/**
 * The schema rules of a configuration centre. A key's own rule applies, or else that of its longest prefix; of two equal rules the later
 * wins.
 */
export class ConfigSchemas {
  readonly #rules: ConfigSchemaRule[] = [];

  add(rule: ConfigSchemaRule): void {
    checkSchema(rule.schema);
    this.#rules.unshift(rule);
  }

  /** @throws {ValidationError} that names each field that is wrong. */
  check(key: string, value: string): void {
    const rule = this.#ruleFor(key);
    if (rule !== undefined) parseConfigValue(key, value, rule);
  }

  #ruleFor(key: string): ConfigSchemaRule | undefined {
    const own = this.#rules.find((rule) => rule.key === key);
    if (own !== undefined) return own;
    let longest: ConfigSchemaRule | undefined;
    for (const rule of this.#rules) {
      if (rule.prefix === undefined || !key.startsWith(rule.prefix)) continue;
      if (longest?.prefix === undefined || rule.prefix.length > longest.prefix.length) longest = rule;
    }
    return longest;
  }
}

/** @throws {ValidationError} for anything but a schema of zod. */
export function checkSchema(schema: ConfigSchema): void {
  if (typeof schema?.safeParse !== 'function') throw new ValidationError('schema: must be a schema of zod');
}

/**
 * Parses a value with a schema.
 *
 * @throws {ValidationError} that names the key and each field that is wrong; values themselves are not shown.
 */
export function parseConfigValue<T>(
  key: string,
  value: string,
  rule: { readonly schema: ConfigSchema<T>; readonly format?: 'json' | 'text' },
): T {
  const parsed = rule.schema.safeParse(rule.format === 'text' ? value : jsonOf(key, value));
  if (parsed.success) return parsed.data;
  const issues = parsed.error.issues.map(
    ({ path, message }) => `${path.length === 0 ? 'value' : path.join('.')}: ${message}`,
  );
  throw new ValidationError(`configuration ${JSON.stringify(key)}: ${issues.join('; ')}`, { cause: parsed.error });
}

function jsonOf(key: string, value: string): unknown {
  try {
    return JSON.parse(value);
  } catch {
    // The parser's error is no cause, because it quotes the value.
    throw new ValidationError(`configuration ${JSON.stringify(key)}: value: is not JSON`);
  }
}
