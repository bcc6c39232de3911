import { connect } from 'node:net';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readPlainRequest } from '../src/server/plain-request.ts';
import { startNode } from './running-node.ts';

const read = (text: string) => readPlainRequest(Buffer.from(text));
const form = 'zone=a&hostname=b';
const post = `POST /discovery/renew?env=e HTTP/1.1\r\nHost: x\r\nContent-Length: ${form.length}\r\n\r\n${form}`;

describe('plain requests', () => {
  it('are read whole, however they are cut', () => {
    const whole = { method: 'POST', name: 'renew', query: 'env=e', body: form, end: post.length };
    for (let cut = 0; cut < post.length; cut += 1) expect(read(post.slice(0, cut))).toBe('incomplete');
    expect(read(post)).toEqual(whole);
    expect(read(`${post}GET /`)).toEqual(whole);
  });

  it.each([
    ['another path', 'GET / HTTP/1.1\r\nhost: x\r\n\r\n'],
    ['another method', 'PUT /discovery/renew HTTP/1.1\r\nhost: x\r\n\r\n'],
    ['an older version', 'GET /discovery/nodes HTTP/1.0\r\nhost: x\r\n\r\n'],
    ['no host', 'GET /discovery/nodes HTTP/1.1\r\n\r\n'],
    ['two hosts', 'GET /discovery/nodes HTTP/1.1\r\nhost: x\r\nHOST: y\r\n\r\n'],
    ['chunks', 'POST /discovery/renew HTTP/1.1\r\nhost: x\r\nTransfer-Encoding: chunked\r\n\r\n'],
    ['two lengths', 'POST /discovery/renew HTTP/1.1\r\nhost: x\r\ncontent-length: 1\r\ncontent-length: 2\r\n\r\nab'],
    ['a strange length', 'POST /discovery/renew HTTP/1.1\r\nhost: x\r\ncontent-length: +1\r\n\r\na'],
    [
      'an expectation',
      'POST /discovery/renew HTTP/1.1\r\nhost: x\r\nexpect: 100-continue\r\ncontent-length: 1\r\n\r\n',
    ],
    ['a folded line', 'GET /discovery/nodes HTTP/1.1\r\nhost: x\r\na: b\r\n c: d\r\n\r\n'],
    ['a bare line feed', 'GET /discovery/nodes HTTP/1.1\r\nhost: x\ncontent-length: 5\r\n\r\n'],
    ['the end of the connection', 'GET /discovery/nodes HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n'],
    ['a long body', 'POST /discovery/renew HTTP/1.1\r\nhost: x\r\ncontent-length: 100000\r\n\r\n'],
    ['a control character in a header', 'GET /discovery/nodes HTTP/1.1\r\nhost: x\r\na: \u0017\r\n\r\n'],
    ['noise', '\u0016\u0003\u0001'],
  ])('are not those with %s', (_what, text) => {
    expect(read(text)).toBe('unusual');
  });

  it('never end beyond what was read, whatever the bytes', async () => {
    const piece = fc.oneof(fc.string(), fc.constantFrom('\r\n', '\r\n\r\n', 'host: x', 'content-length: 3', post));
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 12 }), (pieces) => {
        const text = Buffer.from(`GET /discovery/polls?a=b HTTP/1.1\r\n${pieces.join('')}`);
        const found = readPlainRequest(text);
        if (typeof found === 'object') expect(found.end).toBeLessThanOrEqual(text.length);
      }),
      { seed: 11, numRuns: 2_000 },
    );
  });
});

describe('a connection', () => {
  async function exchange(...pieces: readonly string[]): Promise<string> {
    const { address } = await startNode();
    const socket = connect({ host: '127.0.0.1', port: Number(address.split(':')[1]) });
    onTestFinished(() => void socket.destroy());
    const closed = new Promise((resolve) => socket.once('close', resolve));
    let text = '';
    socket.on('data', (bytes) => {
      text += bytes.toString();
    });
    for (const piece of pieces) {
      socket.write(piece);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    await closed;
    return text;
  }

  it('answers requests that come together or in pieces, in their order, also when one needs all of HTTP', async () => {
    const nodes = 'GET /discovery/nodes HTTP/1.1\r\nhost: x\r\n\r\n';
    const chunked =
      'POST /discovery/renew HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n6\r\nzone=a\r\n0\r\n\r\n';
    const last = 'GET /livez HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n';
    const text = await exchange(nodes + post.slice(0, 30), post.slice(30) + nodes + chunked, nodes + last);
    const bodies = [...text.matchAll(/\r\n\r\n(\{.*?\}|ok)(?=HTTP|\n|$)/g)].map(([, body = '']) => body.slice(0, 28));
    const list = '{"code":0,"message":"0","ttl';
    expect(bodies).toEqual([list, '{"code":-400,"message":"appi', list, '{"code":-400,"message":"env ', list, 'ok']);
  });

  it('is told what is wrong with its HTTP', async () => {
    expect(await exchange('GET /discovery/nodes HTTP/1.1\r\n\r\n')).toMatch(/^HTTP\/1\.1 400 Bad Request\r\n/);
  });
});
