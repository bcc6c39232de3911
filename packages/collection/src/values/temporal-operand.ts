// Values of Temporal as people type them into a tool.
import type { KeptTemporalName } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import { temporalOf } from '../temporal-parts.ts';

/** What the classes of Temporal take, for the message of a refusal. */
export const temporalForms: Readonly<Record<KeptTemporalName, string>> = {
  Instant: 'a time with its offset such as "2024-05-01T12:00:00Z"',
  ZonedDateTime: 'a time with its zone such as "2024-05-01T14:00:00+02:00[Europe/Paris]"',
  PlainDate: 'a day such as "2024-05-01"',
  PlainDateTime: 'a time without a zone such as "2024-05-01T12:00:00"',
  PlainTime: 'a time of day such as "12:00:00"',
  Duration: 'a duration such as "PT1H30M", or its units such as {"minutes": 90}',
};

/** As the `from` of a class of Temporal. @throws {TransactionError} with code `invalidArgument`. */
export function temporalOfOperand(name: KeptTemporalName, operand: unknown): object {
  const value = temporalOf(name, operand);
  if (value !== undefined) return value;
  throw invalid(`${shown(operand)} is no valid Temporal.${name}; write ${temporalForms[name]}`);
}
