// The words of the tables of fields. A rule says what bounds a field, and which permission it takes to name a value in it.
// Bounds hold for every caller, also without certificates. Permissions are asked of users other than root.
import { RequestError } from '@flotilla/rpc';
import type { Demand } from '@flotilla/security';
import { laterOf } from '@flotilla/transaction/store';
import type { ServerConfig } from '../config.ts';

/** Whether the caller has a permission. */
export type Allows = (demand: Demand) => boolean;

/** The rule of a field. `Request` is the whole request, also for a field of a nested message. */
export interface Rule<Value, Request = unknown> {
  /** Why a value is out of bounds. A refusal of a part of the value begins with the part's place, as `.key` or `[3]`. */
  readonly refusalOf?: (value: Value, config: ServerConfig, request: Request) => string | undefined;
  readonly demandsOf?: (value: Value, request: Request, allows: Allows) => readonly Demand[];
  /** The latest timestamp in the value that the scheduler must have reached. */
  readonly timeOf?: (value: Value) => bigint;
  readonly isRequired?: boolean;
  /** Never set. It keeps a rule from compiling for a field of another type. */
  readonly accepts?: (value: Value) => void;
}

/** A rule for each field of a message. */
export type Fields<Message, Request = Message> = {
  readonly [Name in keyof Message]-?: Rule<Exclude<Message[Name], undefined>, Request>;
};

/** The rules of all fields of a message as one. */
export type MessageRule<Message, Request = Message> = Required<
  Pick<Rule<Message, Request>, 'refusalOf' | 'demandsOf' | 'timeOf'>
>;

/** Both values are harmless. */
export const flag: Rule<boolean> = {};
/** The value is only compared or looked up, and is neither stored nor a measure of work. */
export const compared: Rule<number | bigint> = {};
/** The code that serves the call lowers the value to its own limit, or refuses it. */
export const boundedByHandler: Rule<number | bigint> = {};

/** Bytes or text up to a length. */
export function upTo(limit: number | ((config: ServerConfig) => number)): Rule<Uint8Array | string> {
  return { refusalOf: (value, config) => sizeRefusal(value, typeof limit === 'number' ? limit : limit(config)) };
}

/** A key that is only compared with others, as the end of a range is. It has room for the longest key in any encoding. */
export const bound: Rule<Uint8Array> = upTo(64 * 1024);

/** Why bytes or text are too long. */
export function sizeRefusal({ length }: Uint8Array | string, limit: number): string | undefined {
  return length > limit ? `${length} bytes, the limit is ${limit}` : undefined;
}

/** A value for which `isValid` holds. */
export function valid<Value>(isValid: (value: Value) => boolean, refusalOf: (value: Value) => string): Rule<Value> {
  return { refusalOf: (value) => (isValid(value) ? undefined : refusalOf(value)) };
}

/** A rule with a further bound, which is checked after the rule's own. */
export function also<Value, Request>(
  rule: Rule<Value, Request>,
  refusalOf: NonNullable<Rule<Value, Request>['refusalOf']>,
): Rule<Value, Request> {
  return {
    ...rule,
    refusalOf: (value, config, request) =>
      rule.refusalOf?.(value, config, request) ?? refusalOf(value, config, request),
  };
}

/** A field that must be set. */
export function required<Value, Request>(rule: Rule<Value, Request>): Rule<Value, Request> {
  return { ...rule, isRequired: true };
}

/** Up to `limit` items. */
export function list<Item, Request>(limit: number, item: Rule<Item, Request>): Rule<readonly Item[], Request> {
  const { demandsOf, refusalOf, timeOf } = item;
  return {
    refusalOf(items, config, request) {
      if (items.length > limit) return `${items.length} items, the limit is ${limit}`;
      for (let at = 0; refusalOf !== undefined && at < items.length; at += 1) {
        const refusal = refusalOf(items[at] as Item, config, request);
        if (refusal !== undefined) return placed(`[${at}]`, refusal);
      }
      return undefined;
    },
    ...(demandsOf && {
      demandsOf: (items, request, allows) => items.flatMap((one) => demandsOf(one, request, allows)),
    }),
    ...(timeOf && { timeOf: (items) => items.reduce((latest, one) => laterOf(latest, timeOf(one)), 0n) }),
  };
}

/** A message. Its fields are checked in the order of their rules. A field that is left out has its default, which needs no check. */
export function message<Message, Request = Message>(fields: Fields<Message, Request>): MessageRule<Message, Request> {
  const rules = (Object.entries(fields) as [keyof Message & string, Rule<unknown, Request>][]).map(([name, rule]) => {
    const { demandsOf, isRequired = false, refusalOf, timeOf } = rule;
    const place = `.${name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)}`;
    return { name, place, isRequired, refusalOf, demandsOf, timeOf };
  });
  const bounded = rules.filter(({ isRequired, refusalOf }) => isRequired || refusalOf !== undefined);
  const guarded = rules.filter(({ demandsOf }) => demandsOf !== undefined);
  const timed = rules.filter(({ timeOf }) => timeOf !== undefined);
  return {
    refusalOf(whole, config, request) {
      for (const { isRequired, name, place, refusalOf } of bounded) {
        const value = whole[name];
        const refusal = value === undefined ? isRequired && 'missing' : refusalOf?.(value, config, request);
        if (refusal) return placed(place, refusal);
      }
      return undefined;
    },
    demandsOf(whole, request, allows) {
      let demands: readonly Demand[] = [];
      for (const { demandsOf, name } of guarded) {
        const more = whole[name] === undefined ? undefined : demandsOf?.(whole[name], request, allows);
        if (more?.length) demands = demands.length === 0 ? more : demands.concat(more);
      }
      return demands;
    },
    timeOf(whole) {
      let latest = 0n;
      for (const { name, timeOf } of timed)
        if (whole[name] !== undefined) latest = laterOf(latest, timeOf?.(whole[name]) ?? 0n);
      return latest;
    },
  };
}

/** @throws {RequestError} with code `invalidArgument` that names the first field that is out of its bounds. */
export function checkBounds<Request>(rule: MessageRule<Request>, request: Request, config: ServerConfig): void {
  const refusal = rule.refusalOf(request, config, request);
  if (refusal !== undefined) throw new RequestError('invalidArgument', refusal.slice(1));
}

function placed(place: string, refusal: string): string {
  return /^[.[]/.test(refusal) ? place + refusal : `${place}: ${refusal}`;
}

/** Whether a transactional key of this length can exist. */
export function isPossibleKey({ length }: Uint8Array, { maxKeyBytes }: ServerConfig): boolean {
  return length > 0 && length <= maxKeyBytes;
}
