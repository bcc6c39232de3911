// Sessions that end by themselves: node sessions.mjs [DIRECTORY]
import { randomUUID } from 'node:crypto';
import { open } from 'flotilla';

const idleMs = 2_000;
const db = await open(process.argv[2]);
const sessions = db.collection('sessions');
const say = (line) => process.stdout.write(`${line}\n`);

async function logIn(user) {
  const id = randomUUID();
  await sessions.put(id, { user }, { ttlMs: idleMs });
  return id;
}

/** The user of a session. Each use keeps the session alive for longer. */
async function userOf(id) {
  return (await sessions.touch(id, idleMs)) ? (await sessions.get(id))?.user : undefined;
}

const changes = sessions.watch();
const id = await logIn('ada');
say(`logged in: ${await userOf(id)}`);
for await (const change of changes) if (change.type === 'expire') break;
say(`after ${idleMs} ms without use: ${await userOf(id)}`);
await db.close();
