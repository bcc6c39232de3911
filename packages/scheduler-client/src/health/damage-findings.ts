import type { flotillapb } from '@flotilla/protocol';
import { counted, type Finding } from './finding.ts';

/** How long a finished renewal is worth a note. */
const notedMs = 7 * 24 * 3_600_000;
const maxNamedRegions = 5;

/** What a store's report of damage means to an operator. `nowMs` is Unix time. */
export function damageFindings(storeId: number, report: flotillapb.DamageReport, nowMs: number): Finding[] {
  return [...presentFindings(storeId, report), ...pastFindings(storeId, report, nowMs)];
}

function presentFindings(storeId: number, report: flotillapb.DamageReport): Finding[] {
  const { damagedFiles, damagedRanges, damagedRegionIds, soleRegionIds } = report;
  const where = `The damage is in ${damagedFiles.join(', ')}; the node's log names the keys.`;
  const findings: Finding[] = [];
  if (soleRegionIds.length > 0) {
    const ids = `${soleRegionIds.slice(0, maxNamedRegions).join(', ')}${soleRegionIds.length > maxNamedRegions ? ', …' : ''}`;
    findings.push({
      kind: 'damage',
      severity: 'trouble',
      what: `Store ${storeId} has damaged keys of which there is no other copy, in ${soleRegionIds.length === 1 ? 'region' : 'regions'} ${ids}`,
      todo: `${where} All other keys are served. Restore a backup, or stop the node and give the damaged keys up. DIR is the node's data directory, and --export FILE instead saves what is whole:`,
      command: 'flotilla check --data-dir DIR --accept-loss',
    });
  }
  const rebuilding = damagedRegionIds.length - soleRegionIds.length;
  if (rebuilding > 0) {
    findings.push({
      kind: 'damage',
      severity: 'warning',
      what: `Store ${storeId} is rebuilding ${counted(rebuilding, 'damaged replica')} from other stores`,
      todo: `${where} Check the disk of that store.`,
    });
  }
  if (damagedRanges > 0 && damagedRegionIds.length === 0) {
    findings.push({
      kind: 'damage',
      severity: 'note',
      what: `Store ${storeId} has damage outside the keys of its replicas`,
      todo: where,
    });
  }
  return findings;
}

function pastFindings(storeId: number, report: flotillapb.DamageReport, nowMs: number): Finding[] {
  const { memberRenewal, replicasRebuilt, storeRenewal } = report;
  const findings: Finding[] = [];
  if (replicasRebuilt > 0) {
    const what = `Store ${storeId} has rebuilt ${counted(replicasRebuilt, 'damaged replica')}`;
    findings.push({ kind: 'healed', severity: 'note', what, todo: 'Check the disk of that store.' });
  }
  if (storeRenewal !== undefined && (!storeRenewal.isFinished || nowMs - storeRenewal.atMs < notedMs)) {
    const { formerStoreId, isFinished } = storeRenewal;
    findings.push({
      kind: isFinished ? 'healed' : 'damage',
      severity: isFinished ? 'note' : 'warning',
      what: `Store ${storeId} ${isFinished ? 'has replaced' : 'is replacing'} store ${formerStoreId}, whose data were damaged`,
      todo: adviceAfter(storeRenewal),
    });
  }
  if (memberRenewal !== undefined && nowMs - memberRenewal.atMs < notedMs) {
    const what = `The node of store ${storeId} has replaced its damaged member of the scheduler`;
    findings.push({ kind: 'healed', severity: 'note', what, todo: adviceAfter(memberRenewal) });
  }
  return findings;
}

function adviceAfter({ atMs, reason }: flotillapb.Renewal): string {
  return `The node found this at ${new Date(atMs).toISOString().slice(0, 16).replace('T', ' ')} UTC: ${reason}. Check its disk.`;
}
