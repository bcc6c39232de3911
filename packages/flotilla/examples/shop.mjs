// A small shop: node shop.mjs [DIRECTORY]
// A unique index keeps addresses apart, and an order takes its stock and queues its mail in one transaction.
import { open } from 'flotilla';

const db = await open(process.argv[2]);
const users = db.collection('users');
const stock = db.collection('stock');
const orders = db.collection('orders', { values: 'structured' });
const mails = db.queue('mails');
const say = (line) => process.stdout.write(`${line}\n`);
await users.createIndex('email', { on: 'email', unique: true });
await orders.createIndex('byUser', { on: ['user', 'at'] });

function order(email, item) {
  return db.transaction(async (tx) => {
    const user = await tx.in(users).by('email').getEntry(email);
    if ((await tx.in(stock).increment(item, -1)) < 0) throw new Error(`${item} is sold out`);
    const number = await tx.in(db.collection('counters')).increment('orders');
    tx.in(orders).put(String(number), { user: user.key, item, at: new Date() });
    tx.in(mails).add({ to: email, text: `your ${item} is on its way` });
  });
}

await users.put('ada', { email: 'ada@example.org' });
await users.put('eve', { email: 'ada@example.org' }).catch((error) => say(`eve is refused: ${error.code}`));
await stock.put('rope', 1);
await order('ada@example.org', 'rope');
await order('ada@example.org', 'rope').catch((error) => say(error.message));
for await (const { key, value } of orders.by('byUser').scan({ prefix: ['ada'], reverse: true, limit: 10 })) {
  say(`order ${key}: ${value.item}`);
}
say(`mails waiting: ${(await mails.counts()).waiting}`);
await db.close();
