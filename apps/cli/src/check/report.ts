import { describeKeyRange } from '@flotilla/engine';
import { grouped, sizeText } from '../load/progress.ts';
import type { Acceptance } from './accept-loss.ts';
import type { DataDirectory } from './data-directory.ts';
import type { Export } from './export-whole.ts';
import type { Doubt, Finding, Keys } from './finding.ts';
import type { Prognosis } from './remedy.ts';

/** The result of `flotilla check`. */
export interface CheckReport {
  readonly directory: DataDirectory;
  readonly findings: readonly Finding[];
  readonly prognosis: Prognosis;
  readonly exported?: Export | undefined;
  readonly accepted?: Acceptance | undefined;
}

const kindNames = { node: 'a storage node', embedded: 'open()', scheduler: 'a scheduler' } as const;

/** The report for people, as lines. */
export function reportLines(report: CheckReport): string[] {
  const { accepted, directory, exported, findings } = report;
  const { kind, marker, path } = directory;
  const format = marker === undefined ? '' : `, format ${marker.format}`;
  const what = kind === undefined ? '' : ` (directory of ${kindNames[kind]}${format})`;
  const lines = [`${path} is ${findings.length === 0 ? 'whole' : 'damaged'}${what}`];
  for (const [place, same] of Map.groupBy(findings, ({ file, reason }) => `${file}: ${reason}`)) {
    lines.push(`  ${place}`, `    affected: ${keysText(same.map(({ keys }) => keys))}`);
  }
  if (exported !== undefined) {
    lines.push(`Exported ${grouped(exported.pairs)} records, ${sizeText(exported.bytes)}, to ${exported.file}.`);
    lines.push(...doubtLines(exported.doubts), '`flotilla restore` loads the file into a new node or cluster.');
  }
  if (accepted !== undefined) lines.push('The damaged parts were given up.', ...doubtLines(accepted.doubts));
  return [...lines, ...adviceOf(report)];
}

/** The report for programs. */
export function reportJson(report: CheckReport): object {
  const { accepted, directory, exported, findings, prognosis } = report;
  const withDoubts = <T extends { readonly doubts: readonly Doubt[] }>({ doubts, ...rest }: T) => ({
    ...rest,
    doubtful: doubts.map(({ keys, reason }) => ({ ...keysJson(keys), reason })),
  });
  return {
    directory: directory.path,
    kind: directory.kind ?? null,
    format: directory.marker?.format ?? null,
    isWhole: findings.length === 0,
    damage: findings.map(({ file, keys, part, reason }) => ({ part, file, reason, ...keysJson(keys) })),
    remedy: prognosis.remedy,
    advice: adviceOf(report),
    exported: exported && withDoubts(exported),
    accepted: accepted && withDoubts(accepted),
  };
}

/** Sentences that say what to do next. */
function adviceOf({ accepted, directory, exported, prognosis }: CheckReport): string[] {
  const start = directory.kind === 'embedded' ? 'Open the database' : 'Start the node';
  if (accepted !== undefined) {
    const renewed =
      "The store and its scheduler were made anew around the data: the cluster has a new id, and the scheduler's settings are the defaults.";
    const kept = `The files as they were are in ${accepted.originals}; delete that folder when you no longer need them.`;
    const unaware =
      'Watches of collections will not notice the loss, because the scheduler runs elsewhere. Begin them anew.';
    const notes = accepted.isNewCluster && directory.kind !== 'embedded' ? [renewed] : [];
    return [...notes, ...(accepted.keepsHistory ? [unaware] : []), kept, `${start} as usual.`];
  }
  const { reason, remedy } = prognosis;
  const exportAdvice = exported === undefined ? ['--export FILE saves all that is whole as a backup.'] : [];
  switch (remedy) {
    case 'none':
      return [];
    case 'start':
      return [`No data are lost: ${reason}. ${start} as usual, which repairs it.`];
    case 'cluster':
      if (directory.kind !== 'scheduler') return [`Start the node as usual: ${reason}, from which it heals by itself.`];
      return [
        'If the scheduler has other members, start this one as usual: it gets its data back from them.',
        'Otherwise restore a backup into a new cluster. `flotilla check --export` makes one from the directory of a node that has every region.',
      ];
    case 'acceptLoss':
      return [
        ...exportAdvice,
        '--accept-loss gives up the affected keys, so that the directory serves again. A backup may be the better choice.',
      ];
    case 'export':
      return [`The directory cannot be repaired in place: ${reason}.`, ...exportAdvice];
  }
}

function doubtLines(doubts: readonly Doubt[]): string[] {
  if (doubts.length === 0) return ['No key is doubtful.'];
  return [
    'These keys may be missing, have an earlier value, or exist again after a delete, and a transaction among them may be incomplete:',
    ...[...Map.groupBy(doubts, ({ reason }) => reason)].map(
      ([reason, same]) => `  ${keysText(same.map(({ keys }) => keys))} (${reason})`,
    ),
  ];
}

function keysText(all: readonly Keys[]): string {
  const texts = all.map((keys) => (typeof keys === 'string' ? wordsOfKeys[keys] : describeKeyRange(keys)));
  return [...new Set(texts)].join(', ');
}

const wordsOfKeys = { any: 'any key', none: 'no keys' } as const;

/** `range` is in terms of the kv database, in hexadecimal; an empty end is the end of all keys. */
function keysJson(keys: Keys) {
  const hex = (key: Uint8Array = new Uint8Array(0)): string => Buffer.from(key).toString('hex');
  if (keys === 'none') return { keys: keysText([keys]), range: null };
  const range = keys === 'any' ? { start: '', end: '' } : { start: hex(keys.start), end: hex(keys.end) };
  return { keys: keysText([keys]), range };
}
