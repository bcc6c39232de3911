import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { restore } from 'flotilla';
import { Writer } from './writer.ts';

/** A database that is open, perhaps with an archive. */
export interface RunningDatabase {
  readonly writer: Writer;
  /** `close` lets the archive catch up, and `kill` is the loss of the machine. */
  end(how: 'close' | 'kill'): Promise<void>;
}

/** A database with a way to keep it in S3, which it finds by the variables of this process. */
export interface ArchivingSystem {
  readonly name: string;
  open(directory: string, url?: string): Promise<RunningDatabase>;
  restore(url: string, directory: string): Promise<unknown>;
}

/** `open` with the option `archive`. */
export const flotillaSystem: ArchivingSystem = {
  name: 'flotilla',
  async open(directory, archive) {
    const writer = await Writer.start({ directory, archive });
    return { writer, end: (how) => writer.end(how) };
  },
  restore: (url, directory) => restore(url, directory),
};

/** SQLite with Litestream beside it, at its default intervals. */
export function litestreamSystem(command: string, sqliteProject: string): ArchivingSystem {
  const run = (verb: string, directory: string, url: string, ...args: string[]): ProcessUnderTest => {
    const { host: bucket, pathname } = new URL(url);
    const endpoint = process.env['AWS_ENDPOINT_URL_S3'];
    const region = process.env['AWS_REGION'];
    const replica = { type: 's3', bucket, path: pathname.slice(1), endpoint, region, 'force-path-style': true };
    const config = join(directory, 'litestream.yml');
    mkdirSync(directory, { recursive: true });
    writeFileSync(config, JSON.stringify({ dbs: [{ path: join(directory, 'sqlite'), replica }] }));
    const names = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'];
    const credentials = Object.fromEntries(names.map((name) => [name, process.env[name] ?? '']));
    const environment = { ...credentials, AWS_EC2_METADATA_DISABLED: 'true', HOME: directory };
    return new ProcessUnderTest('litestream', [verb, '-config', config, ...args], { command, environment });
  };
  return {
    name: 'litestream',
    async open(directory, url) {
      mkdirSync(directory, { recursive: true });
      const writer = await Writer.start({ directory, sqliteProject });
      const replicator = url === undefined ? undefined : run('replicate', directory, url);
      await replicator?.heard(/replicating to/);
      return {
        writer,
        async end(how) {
          if (how === 'close') await writer.end(how);
          await Promise.all([writer.end('kill'), replicator?.stop(how === 'kill' ? 'SIGKILL' : 'SIGTERM')]);
        },
      };
    },
    async restore(url, directory) {
      const { code, errors, output } = await run('restore', directory, url, join(directory, 'sqlite')).ended;
      if (code !== 0) throw new Error(`litestream restore has failed: ${errors}${output}`);
    },
  };
}
