/**
 * The body of a program that uses a database in every way of opening it, with Node's Buffers and with values of a `vm` context. `load` is
 * `require` or `await import`.
 */
export const callsAcrossRealms = (load: string, folder: string, port: number) => `
const assert = ${load}('node:assert');
const { runInNewContext } = ${load}('node:vm');
const { inspect } = ${load}('node:util');
const { connect, open } = ${load}('flotilla');
const address = '127.0.0.1:${port}';
const directory = ${JSON.stringify(`${folder}/data`)};
const foreign = runInNewContext(\`({
  bytes: Uint8Array.of(2),
  value: { at: new Date(5), map: new Map([[1, [2]]]), set: new Set([3]), bytes: Uint8Array.of(4) },
  schema: { '~standard': { version: 1, vendor: 'test', validate: async (value) => ({ value }) } },
})\`);

async function use(db) {
  const { signal } = new AbortController();
  const things = db.collection('things', { values: 'structured' });
  await things.put('a', { ...foreign.value, buffer: Buffer.of(1) }, { signal });
  assert.equal(inspect(await things.get('a', { signal })), inspect({ ...foreign.value, buffer: Buffer.of(1) }));
  assert.equal(await things.count({ where: { at: foreign.value.at } }), 1);
  const files = db.collection('files', { keys: 'tuple', values: 'bytes' });
  await db.transaction(async (tx) => tx.in(files).put([Buffer.of(1), foreign.bytes], foreign.bytes), { signal });
  assert.equal((await files.get([Uint8Array.of(1), Buffer.of(2)])).join(), '2');
  const checked = db.collection('checked', { schema: foreign.schema });
  await checked.put('a', 7);
  assert.equal(await checked.get('a'), 7);
  assert.equal(await db.locks.withLock('lock', () => 1, { signal }), 1);
  await assert.rejects(things.get('a', { signal: AbortSignal.abort() }), { code: 'cancelled' });
  await db.close();
}

await use(await open(':memory:'));
await use(await open(directory));
for (const options of [{ shared: true }, { listen: address }]) {
  const holder = await open(directory, options);
  await use(options.shared ? await open(directory, options) : await connect(address));
  await holder.close();
}
`;
