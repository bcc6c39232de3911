import { coordinationpb } from '@flotilla/protocol';
import { issueToken } from '@flotilla/security';
import { expect, onTestFinished, test } from 'vitest';
import { startMemoryNode } from './memory-node.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const exposedKey = Buffer.alloc(32, 7);

/** A node whose root has the password `secret`, and a key as released versions made it. */
async function startWithExposedKey() {
  const { hash } = await import('@node-rs/bcrypt');
  const user = {
    name: Buffer.from('root'),
    password: Buffer.from(await hash('secret', { cost: 4 })),
    roles: ['root'],
    options: undefined,
  };
  const accounts = { isEnabled: true, revision: 2, tokenKey: exposedKey };
  const node = await startMemoryNode(
    (async function* () {
      yield coordinationpb.DumpPiece.create({ accounts, users: [{ user, loginRevision: 0 }], isLast: true });
    })(),
  );
  onTestFinished(() => node.close());
  const post = (path: string, body: object, authorization = '') =>
    fetch(`http://${node.endpoint}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
      headers: { authorization },
    });
  const logIn = async (name: string) =>
    ((await (await post('auth/authenticate', { name, password: 'secret' })).json()) as { token: string }).token;
  return { post, logIn };
}

test('a key that users may know is replaced, and the streams of removed permissions and users end', async () => {
  const { logIn, post } = await startWithExposedKey();
  const forged = issueToken({ user: 'root', revision: 1_000, expiryMs: Date.now() + 3_600_000 }, exposedKey);
  const read = async (token: string) => (await post('kv/range', { key: base64('a') }, token)).status;
  await expect.poll(() => read(forged), { timeout: 60_000, interval: 250 }).toBe(401);
  const root = await logIn('root');
  expect(await read(root)).toBe(200);

  const range = (prefix: string) => ({ key: base64(`${prefix}/`), range_end: base64(`${prefix}0`) });
  await post('auth/role/add', { name: 'shop' }, root);
  for (const prefix of ['a', 'b']) await post('auth/role/grant', { name: 'shop', perm: range(prefix) }, root);
  await post('auth/user/add', { name: 'alice', password: 'secret' }, root);
  await post('auth/user/grant', { user: 'alice', role: 'shop' }, root);
  await post('election/campaign', { name: base64('b') }, root);
  const alice = await logIn('alice');
  const opened = await Promise.all([
    post('watch', { create_request: range('a') }, alice),
    post('watch', { create_request: range('b') }, alice),
    post('election/observe', { name: base64('b') }, alice),
  ]);
  const [lost, kept, observed] = opened.map((response) => {
    const parts: string[] = [];
    void response.body
      ?.pipeThrough(new TextDecoderStream())
      .pipeTo(new WritableStream({ write: (more) => void parts.push(more) }))
      .catch(() => {});
    return () => expect.poll(() => parts.join(''), { timeout: 60_000 });
  });
  await post('auth/role/revoke', { role: 'shop', ...range('a') }, root);
  await lost?.().toMatch(/"canceled":true.*permission denied/);
  await post('kv/put', { key: base64('b/news') }, root);
  await kept?.().toContain(base64('b/news'));
  await post('auth/user/delete', { name: 'alice' }, root);
  await kept?.().toContain('invalid auth token');
  await observed?.().toContain('invalid auth token');
});
