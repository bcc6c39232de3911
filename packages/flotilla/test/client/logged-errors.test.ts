import { once } from 'node:events';
import { format, inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import * as z from 'zod';
import { BoundsError, ConditionError, open, type TransactionError } from '../../src/index.ts';
import { closedAfterTest } from '../databases.ts';

const secret = 'hunter2';

/** The error of a call, after a check that no way of logging it shows `hidden`. Loggers such as pino copy what `for … in` gives. */
async function refusalOf(call: Promise<unknown>, hidden = secret): Promise<TransactionError> {
  const error = (await call.then(
    () => expect.unreachable('the call was not refused'),
    (thrown: unknown) => thrown,
  )) as TransactionError;
  const copied: Record<string, unknown> = {};
  for (const name in error) copied[name] = Reflect.get(error, name);
  const texts = [error, copied].map((one) => inspect(one, { depth: null }));
  expect([...texts, format('%o', error), JSON.stringify(error)].join('\n')).not.toContain(hidden);
  return error;
}

const openMemory = async () => closedAfterTest(await open());

describe('a logged error shows no stored value', () => {
  test('of a failed condition, whose entry the program can still read', async () => {
    const users = (await openMemory()).collection('users');
    await users.put('ada', { password: secret });
    const calls = [
      () => users.put('ada', {}, { ifVersion: null }),
      () => users.batch([{ type: 'put', key: 'ada', value: {}, ifVersion: null }]),
    ];
    for (const call of calls) {
      const error = await refusalOf(call());
      expect(error instanceof ConditionError && error.entry?.value).toEqual({ password: secret });
    }
  });

  test('of a sum beyond its bounds', async () => {
    const accounts = (await openMemory()).collection<{ cents: number }>('accounts');
    await accounts.put('ada', { cents: 7_654_321 });
    const error = await refusalOf(accounts.patch('ada', { increment: { cents: 1 }, max: 10 }), '7654321');
    expect(error instanceof BoundsError && error.value).toBe(7_654_321);
  });

  test('of a duplicate, in a write and in the build of an index', async () => {
    const users = (await openMemory()).collection('users');
    await users.createIndex('token', { on: 'token', unique: true });
    await users.put('ada', { token: secret, pin: secret });
    await users.put('bob', { pin: secret });
    const inWrite = await refusalOf(users.put('eve', { token: secret }));
    const inBuild = await refusalOf(users.createIndex('pin', { on: 'pin', unique: true }));
    expect([inWrite, inBuild]).toMatchObject([{ keys: ['ada', 'eve'] }, { keys: ['ada', 'bob'] }]);
  });

  test.each([
    [`Invalid email: Received "${secret}"`, 'Invalid email'],
    [`Invalid type: Expected number but received "${secret}"`, 'Invalid type: Expected number'],
    [`Invalid enum value. Expected 'a', received '${secret}'`, "Invalid enum value. Expected 'a'"],
    [`pin must be an email address (was "${secret}")`, 'pin must be an email address'],
    [`pin ("${secret}") must be...`, 'pin must be...'],
    [`pin must be a \`number\` type, but the final value was: \`"${secret}"\`.`, 'pin must be a `number` type'],
    [`pin must match the configured type. The validated value was: \`"${secret}"\`.`, 'pin must match the configured'],
    [`pin tuple value has too few items, but got 1 for value: \`[\n"${secret}"]\``, 'pin tuple value has too few'],
    [`"pin" with value "${secret}" fails to match the required pattern: /a/`, '"pin" fails to match the required'],
    [`"pin" with value "${secret}" matches the inverted pattern: /a/`, '"pin" matches the inverted pattern'],
    ['Invalid input: expected string, received number', 'Invalid input: expected string, received number'],
  ])('of a schema that says %s', async (message, shown) => {
    const db = await openMemory();
    await db.collection('users').put('ada', { pin: secret });
    const validate = (input: unknown) => ({ issues: [{ message, input, path: [{ key: 'pin', input }] }] });
    const users = db.collection('users', { schema: { '~standard': { validate } } });
    const error = await refusalOf(users.update('ada', (user) => ({ ...(user as object), logins: 1 })));
    expect(error.message).toContain(`value.pin: ${shown}`);
    expect(error.issues).toMatchObject([{ message, input: { pin: secret } }]);
  });

  test('of a value of another kind', async () => {
    const db = await openMemory();
    const texts = db.collection('notes', { values: 'text' });
    await texts.put('a', secret);
    const values = { encode: JSON.stringify, decode: (bytes: Buffer) => JSON.parse(`${bytes}`) };
    await refusalOf(db.collection('notes').get('a'));
    expect((await refusalOf(db.collection('notes', { values }).get('a'))).message).toContain('SyntaxError');
    await refusalOf(texts.update('a', (text) => ({ text }) as never));
  });

  test('of a configuration that is no JSON', async () => {
    const { config } = await openMemory();
    await config.set('password', secret);
    await refusalOf(config.typed('password', z.object({})).get());
  });

  test('nor does the warning of a job whose value its handler cannot parse', async () => {
    const jobs = (await openMemory()).queue<string>('jobs');
    await jobs.add(secret);
    const warning = once(process, 'warning');
    await using _worker = jobs.work(({ value }) => JSON.parse(value), { attempts: 1 });
    const [{ message }] = await warning;
    expect(message).toContain('has failed for good: "SyntaxError');
    expect(message).not.toContain(secret);
  });
});
