import type { flotillapb } from '@flotilla/protocol';
import { counted, grouped } from '../load/progress.ts';
import type { Terminal, TextStyle } from '../terminal.ts';
import type { StoreOverview } from './cluster-overview.ts';

const maxNamedRegions = 10;

/** A line for each thing that a store knows of damage, present or healed; nothing when there never was any. */
export function renderStoreDamage(stores: readonly StoreOverview[], terminal: Terminal): string {
  const lines = stores.flatMap(({ report }) => {
    if (report.type !== 'answered' || report.status.damage === undefined) return [];
    return notesOf(report.status.damage).map(([style, note]) => {
      return `${terminal.style('output', style, `store ${report.store.id}`)} ${note.replace(/\p{Cc}/gu, '?')}\n`;
    });
  });
  return lines.join('');
}

function notesOf(damage: flotillapb.DamageReport): (readonly [TextStyle, string])[] {
  const { damagedFiles, damagedRanges, memberRenewal, replicasRebuilt, soleRegionIds, storeRenewal } = damage;
  const sole = new Set(soleRegionIds);
  const rebuilding = damage.damagedRegionIds.filter((id) => !sole.has(id));
  const notes: (readonly [TextStyle, string])[] = [];
  if (damagedRanges > 0) {
    const ranges = counted(damagedRanges, 'damaged range');
    notes.push(['red', `has ${ranges} of keys, in ${damagedFiles.join(', ')}; its log names the keys`]);
  }
  if (soleRegionIds.length > 0) {
    const cure =
      'restore a backup, or stop the node and run flotilla check --data-dir on its directory, with --export FILE to save what is whole or --accept-loss to give up the rest';
    notes.push(['red', `has the only copy of the damaged keys in ${regionsText(soleRegionIds)}; ${cure}`]);
  }
  if (rebuilding.length > 0) notes.push(['yellow', `is rebuilding ${regionsText(rebuilding)} from other stores`]);
  if (replicasRebuilt > 0) notes.push(['dim', `has rebuilt ${counted(replicasRebuilt, 'damaged replica')}`]);
  if (storeRenewal !== undefined) {
    const { formerStoreId, isFinished } = storeRenewal;
    const verb = isFinished ? 'has replaced' : 'is replacing';
    notes.push([isFinished ? 'dim' : 'yellow', `${verb} store ${formerStoreId}${causeText(storeRenewal)}`]);
  }
  if (memberRenewal !== undefined) {
    notes.push(['dim', `has replaced its member of the scheduler${causeText(memberRenewal)}`]);
  }
  return notes;
}

function regionsText(ids: readonly number[]): string {
  const more = ids.length > maxNamedRegions ? ` and ${grouped(ids.length - maxNamedRegions)} more` : '';
  return `${ids.length === 1 ? 'region' : 'regions'} ${ids.slice(0, maxNamedRegions).join(', ')}${more}`;
}

function causeText({ atMs, reason }: flotillapb.Renewal): string {
  return `, which was found damaged at ${new Date(atMs).toISOString().slice(0, 19)}Z: ${reason}`;
}
