// Sessions that end by themselves: node sessions.mjs [DIRECTORY]
import { randomUUID } from 'node:crypto';
import { open } from 'flotilla';

const idleMs = 30 * 60_000;
const db = await open(process.argv[2] ?? ':memory:');
const sessions = db.collection('sessions', { values: 'structured' });
const say = (line) => process.stdout.write(`${line}\n`);

async function logIn(user) {
  const id = randomUUID();
  await sessions.put(id, { user, since: new Date(), cart: new Set() }, { ttlMs: idleMs });
  return id;
}

/** The user of a session. Each use keeps the session alive for longer. */
async function userOf(id) {
  return (await sessions.touch(id, idleMs)) ? (await sessions.get(id))?.user : undefined;
}

/** A change of the cart leaves the expiry as it is. */
function addToCart(id, item) {
  return sessions.update(id, (session) => session && { ...session, cart: session.cart.add(item) });
}

const changes = sessions.watch();
const id = await logIn('ada');
say(`logged in: ${await userOf(id)}`);
say(`in the cart: ${[...(await addToCart(id, 'rope')).cart]}`);
// So that nobody has to wait half an hour for the end of the session.
await sessions.touch(id, 500);
for await (const change of changes) if (change.type === 'expire') break;
say(`after its expiry: ${await userOf(id)}`);
await db.close();
