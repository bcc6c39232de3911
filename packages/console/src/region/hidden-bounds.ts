// The region views for a sender who may not read all collections. Bounds reach an answer in three forms: as the label in a field `keys`,
// as a label within the scheduler's sentences, and in hexadecimal digits.
import { reservedStart, transactionalKeyPrefix } from '@flotilla/region';
import { labelWithoutCollections, sentenceWithoutCollections } from '../cluster/key-label.ts';
import type { Topic } from '../topic.ts';

const reservedHex = Buffer.concat([Buffer.from(transactionalKeyPrefix), reservedStart]).toString('hex');
const hexBound = new RegExp(`(?:0x)?${reservedHex}[0-9a-f]*`, 'g');

/** The same topic without the names and keys of collections. */
export function withoutCollectionBounds(topic: Topic): Topic {
  return {
    ...topic,
    tell: (value, before) => {
      const told = topic.tell === undefined ? value : topic.tell(value, before);
      return told === undefined ? undefined : JSON.parse(JSON.stringify(told, hide));
    },
  };
}

function hide(field: string, value: unknown): unknown {
  if (typeof value !== 'string') return value;
  return field === 'keys'
    ? labelWithoutCollections(value)
    : sentenceWithoutCollections(value).replace(hexBound, 'hidden');
}
