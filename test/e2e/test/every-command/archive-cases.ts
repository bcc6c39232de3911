import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommandCases } from './command-case.ts';

/** The commands of an archive, as one story: each case builds on those before it. `archive` is a directory that does not exist yet. */
export const archiveCases: CommandCases<{ readonly archive: string }> = {
  async 'archive start'(command, { archive }) {
    await command.other('put saved yes');
    await command.run([archive], /shelf/);
  },
  async 'archive status'(command) {
    await command.run('', /shelf/);
  },
  async 'archive stop'(command) {
    await command.run('', /^stopped the archive .*shelf; its files stay\n$/);
    await command.run('', /^the cluster has no archive\n$/);
  },
  async 'archive list'(command, { archive }) {
    await command.run([archive], /^restorable {2}.* to .*\n1 full backup, of /);
  },
  async 'archive verify'(command, { archive }) {
    await command.run([archive], /^the archive is whole: read \d+ files/m);
    const entries = await readdir(archive, { recursive: true, withFileTypes: true });
    for (const file of entries.filter((entry) => entry.isFile()))
      await writeFile(join(file.parentPath, file.name), 'what');
    await command.run([archive], /damaged/, 65);
  },
};
