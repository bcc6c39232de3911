import { hostname } from 'node:os';
import { formatLabels, parseLabels } from '@flotilla/scheduler-client';
import * as z from 'zod';

/** Labels travel in every heartbeat of the store. */
const maxLength = 4_096;
const label = /^[\w./-]+=[^\s,=\p{C}]*$/u;

/** The option `label`. A value may be empty, as when a variable of a template is not set; the label is then left out. */
export const labelSchema = z
  .string({ error: 'expected text, such as "zone=north,host=db1"' })
  .max(maxLength, { error: `expected at most ${maxLength} characters` })
  .refine((text) => text.split(',').every((part) => label.test(part)), {
    error: 'expected key=value, or several with commas and no spaces between them, such as zone=north,host=db1',
  })
  .refine(hasDistinctKeys, { error: 'expected each key only once' });

/** The labels that a node reports: those of its option, and the machine's name as `host` unless the option has a host. */
export function labelsOfNode(option = '', machineName = hostname()): string {
  const labels = parseLabels(option).filter(({ value }) => value !== '');
  const hasHost = labels.some(({ key }) => key.toLowerCase() === 'host');
  return formatLabels(hasHost || machineName === '' ? labels : [...labels, { key: 'host', value: machineName }]);
}

function hasDistinctKeys(text: string): boolean {
  const keys = parseLabels(text).map(({ key }) => key.toLowerCase());
  return new Set(keys).size === keys.length;
}
