import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createSystemRuntime, type Runtime, silentLogger } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import { tokenServiceOf } from '../src/target/s3-access.ts';
import { S3Target } from '../src/target/s3-target.ts';
import { type Answer, place, refusal, serve, temporaryDirectory } from './s3-servers.ts';

const { signal } = new AbortController();
const minuteMs = 60_000;
const role = 'arn:aws:iam::123456789012:role/backups';
const profileOf = (id: string, name = 'default') =>
  `[${name}]\naws_access_key_id = ${id}\naws_secret_access_key = the-secret\naws_session_token = token/of+${id}==\n`;

/** A home directory, an S3 server, an STS server, and a target whose clock the test moves. */
async function scene(variables: Record<string, string> = {}) {
  const home = await temporaryDirectory();
  await mkdir(join(home, '.aws'));
  const system = createSystemRuntime({ logger: silentLogger });
  const state = {
    nowMs: 0,
    /** The access key of each request to S3. */
    seen: [] as string[],
    expired: new Set<string>(),
    forms: [] as Record<string, string>[],
    stsAnswer: undefined as Answer | Promise<Answer> | undefined,
    onSleep: async () => {},
  };
  const s3 = await serve(({ headers }) => {
    const id = /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1] ?? '';
    state.seen.push(id);
    if (state.expired.has(id)) return refusal(400, 'ExpiredToken');
    return headers['x-amz-security-token'] === `token/of+${id}==` ? { status: 200 } : refusal(400, 'InvalidToken');
  });
  const sts = await serve((request, body) => {
    const form = { method: request.method ?? '', type: request.headers['content-type'] ?? '' };
    const id = `role-${state.forms.push({ ...form, ...Object.fromEntries(new URLSearchParams(body)) })}`;
    // The server's clock is years away from the target's.
    const credentials = `<AccessKeyId>${id}</AccessKeyId><SecretAccessKey>the-secret</SecretAccessKey>
      <SessionToken>\n token/of+${id}==\n</SessionToken><Expiration>2020-01-01T01:00:00Z</Expiration>`;
    const headers = { date: 'Wed, 01 Jan 2020 00:00:00 GMT' };
    return state.stsAnswer ?? { status: 200, headers, body: `<Credentials>${credentials}</Credentials>` };
  });
  const environment: Record<string, string> = {
    HOME: home,
    AWS_ENDPOINT_URL_S3: s3,
    AWS_ENDPOINT_URL: sts,
    ...variables,
  };
  const runtime: Runtime = {
    ...system,
    clock: { monotonicMs: () => state.nowMs, wallMs: () => Date.now() },
    timers: Object.assign(Object.create(system.timers), {
      after: system.timers.after.bind(system.timers),
      sleep: () => state.onSleep(),
    }),
  };
  const target = new S3Target(place, environment, runtime);
  const tokenFile = join(home, 'token');
  return Object.assign(state, {
    environment,
    home,
    tokenFile,
    file: join(home, '.aws', 'credentials'),
    /** Resolves with the access key that S3 has accepted. */
    read: (own = signal) => target.read('one', own).then(() => state.seen.at(-1)),
    async useWebIdentity() {
      await writeFile(tokenFile, 'the-token+1\n');
      Object.assign(environment, { AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile, AWS_ROLE_ARN: role });
    },
  });
}

async function expectFailure(call: Promise<unknown>, code: string, cause: RegExp): Promise<void> {
  const error = (await call.catch((thrown) => thrown)) as Error;
  expect(error).toMatchObject({ code, message: expect.stringMatching(cause) });
  expect(error.message).not.toMatch(/the-id|the-token|the-secret|token\/of/);
}

test('the variables come before the file, and the file before a web identity', async () => {
  const it = await scene();
  await expectFailure(it.read(), 'invalidSetting', /needs credentials/);
  await it.useWebIdentity();
  await writeFile(it.file, profileOf('other', 'other'));
  expect(await it.read()).toBe('role-1');
  await writeFile(it.file, profileOf('first') + profileOf('other', 'other'));
  expect(await it.read()).toBe('first');
  it.environment['AWS_PROFILE'] = 'other';
  expect(await it.read()).toBe('other');
  it.environment['AWS_SHARED_CREDENTIALS_FILE'] = '~/elsewhere';
  await writeFile(join(it.home, 'elsewhere'), profileOf('moved', 'other'));
  expect(await it.read()).toBe('moved');
  Object.assign(it.environment, {
    AWS_ACCESS_KEY_ID: 'own',
    AWS_SECRET_ACCESS_KEY: 's',
    AWS_SESSION_TOKEN: 'token/of+own==',
  });
  expect(await it.read()).toBe('own');
});

const untidy = `\ufeff[ default ] ; mine\r\n# aws_access_key_id = old\r\n  AWS_ACCESS_KEY_ID=one # new\r\n\r\naws_secret_access_key\t= a#b\r\naws_session_token=token/of+one==\r\n${profileOf('two', 'default2')}`;

test.each([
  ['UTF-8', Buffer.from(untidy)],
  ['UTF-16LE', Buffer.from(untidy, 'utf16le')],
  ['UTF-16BE', Buffer.from(untidy, 'utf16le').swap16()],
])('a file in %s may have a byte order mark, CRLF, comments and capitals', async (_, bytes) => {
  const it = await scene();
  await writeFile(it.file, bytes);
  expect(await it.read()).toBe('one');
});

test('no state of a file that is being rewritten ends a reader or a writer', async () => {
  const it = await scene();
  const next = profileOf('new');
  for (let length = -1; length < next.length; length += 1) {
    await writeFile(it.file, profileOf('old'));
    expect(await it.read()).toBe('old');
    await (length < 0 ? rm(it.file) : writeFile(it.file, next.slice(0, length)));
    const outcome = await it.read().catch(({ code }) => code);
    const hasKeys = length > next.indexOf('the-secret');
    expect(outcome).toBe(length === next.length - 1 ? 'new' : hasKeys ? 'archiveUnavailable' : 'old');
  }
});

test('a file that is half written at the first request is read once more', async () => {
  const it = await scene();
  await writeFile(it.file, '[default]\naws_acc');
  it.onSleep = () => writeFile(it.file, profileOf('one'));
  expect(await it.read()).toBe('one');
});

test('expired keys in the file are a denial at first, and an outage once others have worked', async () => {
  const it = await scene();
  it.expired.add('one');
  await writeFile(it.file, profileOf('one'));
  await expectFailure(it.read(), 'archiveDenied', /400 ExpiredToken/);
  await writeFile(it.file, profileOf('two'));
  expect(await it.read()).toBe('two');
  it.expired.add('two');
  await expectFailure(it.read(), 'archiveUnavailable', /400 ExpiredToken/);
  await rm(it.file);
  await expectFailure(it.read(), 'archiveUnavailable', /needs credentials/);
  expect(it.seen).toEqual(['one', 'two', 'two', 'two']);
});

test.each([
  [{ AWS_PROFILE: 'typo' }, profileOf('the-id'), 'archiveDenied', /has no profile "typo"/],
  [{}, '[default]\naws_access_key_id = the-id', 'archiveDenied', /needs aws_access_key_id and aws_secret/],
  [{}, profileOf('the-id ä'), 'archiveDenied', /in ASCII/],
  [{}, '[default]\ncredential_process = echo the-secret', 'invalidSetting', /has credential_process/],
  [{}, `${profileOf('the-id')}role_arn = ${role}\nsource_profile = default`, 'invalidSetting', /has source_profile/],
  [{ AWS_SHARED_CREDENTIALS_FILE: '~/absent' }, '', 'archiveDenied', /absent: ENOENT/],
  [{ AWS_SHARED_CREDENTIALS_FILE: '~/.aws' }, '', 'archiveDenied', /is no file/],
  [{ AWS_SHARED_CREDENTIALS_FILE: profileOf('the-id') }, '', 'archiveDenied', /in the place of a path/],
  [{ AWS_ACCESS_KEY_ID: 'the-id' }, profileOf('one'), 'invalidSetting', /only one is set/],
  [{ AWS_WEB_IDENTITY_TOKEN_FILE: 'token' }, '', 'invalidSetting', /needs AWS_ROLE_ARN/],
  [{ AWS_WEB_IDENTITY_TOKEN_FILE: 'eyJh.the-token', AWS_ROLE_ARN: role }, '', 'archiveDenied', /place of a path/],
  [
    { AWS_WEB_IDENTITY_TOKEN_FILE: 't', AWS_ROLE_ARN: role, AWS_ROLE_SESSION_NAME: 'a b' },
    '',
    'invalidSetting',
    /SESSION_NAME/,
  ],
])('mistake %# is named without a secret, and nothing is sent', async (variables, content, code, cause) => {
  const it = await scene(variables);
  await writeFile(it.file, content);
  await expectFailure(it.read(), code, cause);
  expect([...it.seen, ...it.forms]).toEqual([]);
});

test('requests share the credentials of a web identity, which are renewed with the new token before they expire', async () => {
  const it = await scene({ AWS_ROLE_SESSION_NAME: 'shop' });
  await it.useWebIdentity();
  await Promise.all([it.read(), it.read(), it.read()]);
  it.nowMs = 54 * minuteMs;
  expect(await it.read()).toBe('role-1');
  expect(it.forms).toEqual([
    {
      method: 'POST',
      type: 'application/x-www-form-urlencoded',
      Action: 'AssumeRoleWithWebIdentity',
      Version: '2011-06-15',
      RoleArn: role,
      RoleSessionName: 'shop',
      WebIdentityToken: 'the-token+1',
    },
  ]);
  await writeFile(it.tokenFile, 'the-token+2');
  it.nowMs = 56 * minuteMs;
  await vi.waitFor(async () => expect(await it.read()).toBe('role-2'), 60_000);
  expect(it.forms.map((form) => form['WebIdentityToken'])).toEqual(['the-token+1', 'the-token+2']);
});

test('a request that meets ExpiredToken succeeds with new credentials, and is repeated only once', async () => {
  const it = await scene();
  await it.useWebIdentity();
  it.expired.add('role-1');
  expect(await it.read()).toBe('role-2');
  it.expired.add('role-2').add('role-3');
  await expectFailure(it.read(), 'archiveUnavailable', /ExpiredToken/);
  expect(it.seen).toEqual(['role-1', 'role-2', 'role-2', 'role-3']);
});

test('an STS that hangs or fails holds up no request until the credentials expire', async () => {
  const it = await scene();
  await it.useWebIdentity();
  await it.read();
  let answer = (_: Answer): void => {};
  it.stsAnswer = new Promise((resolve) => {
    answer = resolve;
  });
  it.nowMs = 59 * minuteMs;
  expect(await it.read()).toBe('role-1');
  it.nowMs = 60 * minuteMs;
  const waiting = it.read();
  answer(refusal(400, 'ExpiredTokenException'));
  await expectFailure(waiting, 'archiveUnavailable', /STS at .* answers 400 ExpiredTokenException/);
  it.stsAnswer = undefined;
  expect(await it.read()).toMatch(/^role-[34]$/);
});

test('a caller that gives up while STS hangs does not pass its reason to another', async () => {
  const it = await scene();
  await it.useWebIdentity();
  it.stsAnswer = new Promise(() => {});
  const caller = new AbortController();
  const first = it.read(caller.signal).catch((reason) => reason);
  await vi.waitFor(() => expect(it.forms).toHaveLength(1), 60_000);
  it.stsAnswer = refusal(503, 'ServiceUnavailable');
  const second = it.read().catch(({ code }) => code);
  await it.read(AbortSignal.abort('at once')).catch(() => {});
  caller.abort('enough');
  expect(await Promise.all([first, second])).toEqual(['enough', 'archiveUnavailable']);
});

test.each([
  [refusal(503, 'ServiceUnavailable'), 'archiveUnavailable'],
  [refusal(400, 'IDPCommunicationError'), 'archiveUnavailable'],
  [refusal(400, 'Throttling'), 'archiveUnavailable'],
  [{ status: 200, body: '<Credentials><AccessKeyId>the-id</AccessKeyId>' }, 'archiveUnavailable'],
  [refusal(403, 'AccessDenied'), 'archiveDenied'],
  [{ status: 307, headers: { location: '/elsewhere' } }, 'archiveDenied'],
])('the answer %j of STS is %s', async (answer, code) => {
  const it = await scene();
  await it.useWebIdentity();
  it.stsAnswer = answer;
  await expectFailure(it.read(), code, new RegExp(`answers ${answer.status}`));
  expect(it.forms).toHaveLength(1);
});

test('InvalidIdentityToken is a denial only at the third time in a row', async () => {
  const it = await scene();
  await it.useWebIdentity();
  it.stsAnswer = refusal(400, 'InvalidIdentityToken');
  await expectFailure(it.read(), 'archiveDenied', /answers 400.*InvalidIdentityToken/);
  expect(it.forms).toHaveLength(3);
  it.onSleep = async () => {
    if (it.forms.length === 5) it.stsAnswer = undefined;
  };
  expect(await it.read()).toBe('role-6');
});

test('the address of STS comes from the variables', () => {
  const both = { AWS_ENDPOINT_URL: 'http://127.0.0.1:1', AWS_ENDPOINT_URL_STS: 'http://127.0.0.1:2/sts/' };
  expect(tokenServiceOf(both).href).toBe('http://127.0.0.1:2/sts/');
  expect(tokenServiceOf({ AWS_REGION: 'cn-north-1' }).href).toBe('https://sts.cn-north-1.amazonaws.com.cn/');
  expect(() => tokenServiceOf({ AWS_ENDPOINT_URL_STS: 'sts' })).toThrow(/^AWS_ENDPOINT_URL_STS must/);
});
