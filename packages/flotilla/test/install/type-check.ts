import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import type { InstalledProject } from './installed-project.ts';

const program = `
import { connect, type Database, open } from 'flotilla';

const db: Database = process.argv[2] === undefined ? await open() : await connect(process.argv[2]);
await db.put('ship', 'Endurance');
const text: string | undefined = await db.get('ship');
const bytes: Uint8Array | undefined = await db.get(Uint8Array.of(1));
for await (const { key, value } of db.scan({ prefix: 's' })) console.log(key.toUpperCase(), value, text, bytes);
`;

/** A module of an application that has `declaration`. The compiler has to find a name for the type of each export. */
const handles = `
import { gte, open } from 'flotilla';

export const db = await open();
const indexes = { email: { on: 'email', unique: true } } as const;
export const plain = db.collection<{ age: number }>('plain');
export const users = db.collection<{ email: string }, string, typeof indexes>('users', { indexes });
export const byEmail = users.by('email');
export const byAge = plain.by('age');
export const mails = db.queue<string>('mails');
export const worker = mails.work(() => {});
export const manual = await db.begin();
export const snapshot = await db.snapshot();
export const views = [manual.in(users), manual.in(plain), manual.in(mails), snapshot.in(users)] as const;
export const lookups = [manual.in(users).by('email'), snapshot.in(plain).by('age')] as const;
export const feed = db.changes([{ collection: users }, { collection: plain }]);
export const adults = { age: gte(18) };
export const totals = await plain.aggregate({ sum: 'age' });
export const groups = await plain.aggregate({ groupBy: 'age' });
`;

/** The library of these programs has no Temporal, whose values the package knows by their tags. */
const times = `
import { open } from 'flotilla';

declare const hour: { readonly [Symbol.toStringTag]: 'Temporal.Duration' };
declare const noon: { readonly [Symbol.toStringTag]: 'Temporal.Instant' };
const db = await open('./data', { timeoutMs: hour, archive: { url: './archive', keep: hour } });
await db.collection('notes').put('a', 1, { ttlMs: hour, timeoutMs: hour });
await db.collection('notes').touch('a', hour);
await db.queue('mails').add(1, { at: noon, keepIdMs: hour });
await db.locks.acquire('a', { ttlMs: hour, timeoutMs: hour });
await db.snapshot({ at: noon, timeoutMs: hour });
// @ts-expect-error
await db.get('a', { timeoutMs: noon });
await db.close({ timeoutMs: hour });
`;

const routes = `
import type { HttpServerOptions } from 'flotilla/server';

export const routes: HttpServerOptions['addRoutes'] = (app) => {
  app.get('/ship', async (request, reply) => reply.code(200).send(request.url.toUpperCase()));
  // @ts-expect-error
  app.sail();
};
`;

const commonModule = `
import { open } from 'flotilla';

export async function main(): Promise<string | undefined> {
  const db = await open();
  return db.get('ship');
}
`;

/** What programs are compiled as; `require` of ES modules is known under nodenext alone. */
const targets = [
  { module: 'nodenext', moduleResolution: 'nodenext', include: ['*.mts', '*.cts'] },
  { module: 'node16', moduleResolution: 'node16', include: ['*.mts'] },
  { module: 'esnext', moduleResolution: 'bundler', include: ['*.mts'] },
] as const;

/**
 * Compiles programs of the project, one of which imports every entry, with the checkout's TypeScript and with 5.9, and looks into the package's
 * own types too. Returns why that cannot be done here.
 */
export async function checkTypes(project: InstalledProject): Promise<string | undefined> {
  const obstacle = await project.install('typescript@5.9');
  if (obstacle !== undefined) return obstacle;
  const manifest = join(project.directory, 'node_modules', 'flotilla', 'package.json');
  const { exports } = JSON.parse(await readFile(manifest, 'utf8')) as { readonly exports: object };
  const entries = Object.keys(exports).filter((name) => !name.endsWith('.json'));
  const imports = entries.map((name, place) => `export * as e${place} from '${name.replace('.', 'flotilla')}';\n`);
  await project.write('types/entries.mts', imports.join(''));
  await project.write('types/program.mts', program);
  await project.write('types/handles.mts', handles);
  await project.write('types/times.mts', times);
  await project.write('types/routes.mts', routes);
  await project.write('types/common.cts', commonModule);
  const own = fileURLToPath(new URL('../../../../node_modules/typescript/bin/tsc', import.meta.url));
  const older = join(project.directory, 'node_modules', 'typescript', 'bin', 'tsc');
  for (const { include, ...target } of targets) {
    const options = { lib: ['es2023', 'esnext.disposable'], types: ['node'], strict: true, noEmit: true };
    const compilerOptions = { ...target, ...options, target: 'es2022', skipLibCheck: false, declaration: true };
    const path = `types/${target.moduleResolution}.json`;
    await project.write(path, JSON.stringify({ compilerOptions, include }));
    // 5.9 is slow, and the declarations are the same for every target, so it looks into them once. Only the soak gives it the other targets.
    const skipped = target.module === 'nodenext' ? '--skipDefaultLibCheck' : '--skipLibCheck';
    const isOlderAsked = target.module === 'nodenext' || process.env['FLOTILLA_SOAK'] !== '0';
    const ends = await Promise.all([
      project.runFile(own, '-p', path),
      ...(isOlderAsked ? [project.runFile(older, '-p', path, skipped)] : []),
    ]);
    for (const end of ends) expect({ ...target, ...end }).toEqual({ ...target, code: 0, output: '' });
  }
  return undefined;
}
