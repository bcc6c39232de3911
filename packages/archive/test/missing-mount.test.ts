// A place without its mount answers every request, and has no files. The mount may go and come back between any two requests.
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { ArchiveFiles } from '../src/archive-files.ts';
import { type ChangeFileHeader, encodeChangeFile } from '../src/format/file-content.ts';
import { changeFileOf, fullBackupName, manifestFileOf, partFileOf } from '../src/format/file-names.ts';
import { viewArchive } from '../src/ownership/archive-view.ts';
import { MemoryTarget } from '../src/target/memory-target.ts';
import { BackupShelf } from '../src/write/backup-shelf.ts';
import { removeLeftovers } from '../src/write/retention.ts';

const last = 4;
const backup = fullBackupName(1, '0123456789abcdef');
const outages = Array.from({ length: 12 }, (_, from) => [1, 2, 3, 4, 8].map((requests) => ({ from, requests }))).flat();

/** A whole archive, whose mount is missing for some requests. */
async function archiveWith({ from, requests }: (typeof outages)[number]) {
  const target = new MemoryTarget();
  const files = new ArchiveFiles(
    { target },
    createSystemRuntime({ logger: silentLogger }),
    new AbortController().signal,
  );
  const mark = { timestamp: 1n, timeMs: 1, revision: 0, accountsRevision: 0 };
  for (let sequence = 1; sequence <= last; sequence += 1) {
    const header = { archiveId: 'a', id: `file ${sequence}`, sequence, chain: 1, mark } as ChangeFileHeader;
    const name = changeFileOf(sequence);
    target.files.set(name, await files.seal(name, encodeChangeFile({ header, blocks: [] })));
  }
  for (const name of [manifestFileOf(backup), partFileOf(backup, 0)]) target.files.set(name, new Uint8Array(1));
  target.namesPerPage = 2;
  let count = 0;
  target.around = async (_, effect) => {
    count += 1;
    if (count <= from || count > from + requests) return effect();
    const mounted = [...target.files];
    target.files.clear();
    const result = effect();
    for (const [name, bytes] of mounted) target.files.set(name, bytes);
    return result;
  };
  return { files, target };
}

test('a writer finds its last file or an empty place, and never a loss of files', async () => {
  const seen = new Set<string | undefined>();
  for (const outage of outages) {
    const { files } = await archiveWith(outage);
    const known = { archiveId: 'a', url: files.url, sequence: last, fileId: `file ${last}`, nextIds: [] };
    const view = await viewArchive(files, [known]);
    seen.add(view.isEmpty ? 'empty' : view.tip?.id);
  }
  expect([...seen].sort()).toEqual(['empty', `file ${last}`]);
});

test('the parts of a whole backup are not taken for leftovers', async () => {
  for (const outage of outages) {
    const { files, target } = await archiveWith(outage);
    await removeLeftovers(files, new BackupShelf(files), last, async () => {});
    expect([...target.files.keys()], JSON.stringify(outage)).toContain(partFileOf(backup, 0));
  }
});
