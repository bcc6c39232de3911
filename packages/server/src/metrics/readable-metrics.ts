import { collectionPrefix, prefixEnd } from '@flotilla/region';
import type { Demand } from '@flotilla/security';

/** A sample with a label `collection` that is not empty. The labels before it are passed whole, since their values may hold any text. */
const ofCollection = /^\w+\{(?:\w+="(?:[^"\\\n]|\\.)*",)*?collection="((?:[^"\\\n]|\\.)+)"/s;

/** Metrics in Prometheus's text format, without the samples of collections that their reader may not read. */
export function readableMetrics(text: string, allows: (demand: Demand) => boolean): string {
  const isHidden = (line: string): boolean => {
    const label = line.includes('collection="') ? ofCollection.exec(line)?.[1] : undefined;
    if (label === undefined) return false;
    const start = collectionPrefix(label.replace(/\\(.)/gs, (_, letter: string) => (letter === 'n' ? '\n' : letter)));
    return !allows({ type: 'keys', area: 'collections', access: 'read', start, end: prefixEnd(start) });
  };
  return text
    .split('\n')
    .filter((line) => !isHidden(line))
    .join('\n');
}
