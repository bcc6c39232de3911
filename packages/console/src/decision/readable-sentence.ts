import { withKeyLabels } from '../cluster/key-label.ts';

/** The scheduler names a replica by its id, which tells a reader nothing. A store has only one replica of a region, and so names it. */
const wordings: readonly (readonly [RegExp, string])[] = [
  [/(?<=change at once: (?:(?! then ).)*)add the learner peer \d+ on (store \d+)/g, 'take the vote from $1'],
  [/(?:add the voter|promote) peer \d+ on (store \d+)/g, 'give $1 a vote'],
  [/add the learner peer \d+ on (store \d+)/g, 'copy the region to $1'],
  [/add peer \d+ on (store \d+)/g, 'add a replica on $1'],
  [/(hand leadership (?:to|away from)) peer \d+ on (store \d+)/g, '$1 $2'],
  [/peer \d+ on (store \d+)/g, 'the replica on $1'],
  [/peer \d+(?= is )/g, 'the replica'],
  [/(store \d+) has peer \d+ of the region/g, '$1 has another replica of the region'],
];

/** A sentence of the scheduler with stores in the place of peers, and with keys as their users wrote them. */
export function readableSentence(sentence: string): string {
  return withKeyLabels(wordings.reduce((text, [pattern, wording]) => text.replace(pattern, wording), sentence));
}
