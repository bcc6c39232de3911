import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ParameterError } from '../src/wire/parameters.ts';
import { methodOf, parseRequest } from '../src/wire/parse-request.ts';

const id = 'zone=sh001&env=prod&appid=shop.cart&hostname=cart-1';

function parse(name: string, body: string, query = '') {
  return parseRequest({ method: methodOf(name) ?? '', name, body, query, remote: '10.0.0.1' });
}

describe('parameters', () => {
  it('come from the form, the query string or both, the form first', () => {
    const request = parse('register', `${id}&status=1&addrs=http://a:1`, 'hostname=other&version=2&addrs=http://b:2');
    expect(request).toMatchObject({ hostname: 'cart-1', version: '2', addrs: ['http://a:1', 'http://b:2'] });
  });

  it('keep 64-bit integers to the last digit, and refuse what is none', () => {
    expect(parse('renew', `${id}&dirty_timestamp=1700000000000000001`)).toMatchObject({
      dirtyTimestamp: 1_700_000_000_000_000_001n,
    });
    for (const broken of ['1.5', '0x10', '1e3', ' 1', '9223372036854775808', 'x']) {
      const body = `${id}&dirty_timestamp=${encodeURIComponent(broken)}`;
      expect(() => parse('renew', body)).toThrow('dirty_timestamp is not a 64-bit integer');
    }
    const register = `${id}&status=1&addrs=http://a:1&latest_timestamp=12x`;
    expect(() => parse('register', register)).toThrow('latest_timestamp is not a 64-bit integer');
  });

  it.each([
    ['{"weight":10,"gray":true,"id":12345678901234567890}', { weight: '10', gray: 'true', id: '12345678901234567890' }],
    ['{"__proto__":"x"}', Object.fromEntries([['__proto__', 'x']])],
    ['', {}],
  ])('metadata %s become text', (metadata, expected) => {
    const body = `${id}&status=1&addrs=http://a:1&metadata=${encodeURIComponent(metadata)}`;
    expect(parse('register', body)).toMatchObject({ metadata: expected });
  });

  it.each(['[1]', 'null', '5', '"x"', '{"a":{}}', '{"a":null}', '{'])('metadata %s are refused', (metadata) => {
    const body = `${id}&status=1&addrs=http://a:1&metadata=${encodeURIComponent(metadata)}`;
    expect(() => parse('register', body)).toThrow(/^metadata /);
  });

  it('are read or refused with a reason, whatever they are', async () => {
    const names = fc.constantFrom('register', 'renew', 'cancel', 'set', 'fetch', 'fetchs', 'poll', 'polls', 'batch');
    const pair = fc.tuple(
      fc.constantFrom('zone', 'env', 'appid', 'hostname', 'status', 'addrs', 'metadata', 'latest_timestamp'),
      fc.oneof(fc.string(), fc.constantFrom('1', '2', '{}', 'a,b', '')),
    );
    await fc.assert(
      fc.property(names, fc.array(pair), fc.string(), (name, pairs, noise) => {
        const form = pairs.map(([key, value]) => `${key}=${encodeURIComponent(value)}`).join('&');
        try {
          expect(parse(name, form, noise)).toHaveProperty('type');
        } catch (error) {
          expect(error).toBeInstanceOf(ParameterError);
        }
      }),
      { seed: 7, numRuns: 2_000 },
    );
  });
});
