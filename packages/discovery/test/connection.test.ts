import { connect } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startNode } from './running-node.ts';

const form = 'zone=a&hostname=b';
const post = `POST /discovery/renew?env=e HTTP/1.1\r\nHost: x\r\nContent-Length: ${form.length}\r\n\r\n${form}`;

describe('a connection', () => {
  async function exchange(...pieces: readonly string[]): Promise<string> {
    const { address } = await startNode();
    const socket = connect({ host: '127.0.0.1', port: Number(address.split(':')[1]) });
    onTestFinished(() => void socket.destroy());
    const closed = new Promise((resolve) => socket.on('error', () => {}).once('close', resolve));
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

  it('answers requests that come together or in pieces, in their order', async () => {
    const nodes = 'GET /discovery/nodes HTTP/1.1\r\nhost: x\r\n\r\n';
    const chunked =
      'POST /discovery/renew HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n6\r\nzone=a\r\n0\r\n\r\n';
    const last = 'GET /livez HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n';
    const text = await exchange(nodes + post.slice(0, 30), post.slice(30) + nodes + chunked, nodes + last);
    const bodies = [...text.matchAll(/\r\n\r\n(\{.*?\}|ok)(?=HTTP|\n|$)/g)].map(([, body = '']) => body.slice(0, 28));
    const list = '{"code":0,"message":"0","ttl';
    expect(bodies).toEqual([list, '{"code":-400,"message":"appi', list, '{"code":-400,"message":"env ', list, 'ok']);
  });

  it('begins a pipelined request only when the one before is answered, and keeps few waiting', async () => {
    const poll = 'GET /discovery/polls?appid=a&env=e&hostname=h&latest_timestamp=0 HTTP/1.1\r\nhost: x\r\n\r\n';
    expect(await exchange(poll.repeat(5_000))).toBe('');
  });

  it('is told what is wrong with its HTTP', async () => {
    expect(await exchange('GET /discovery/nodes HTTP/1.1\r\n\r\n')).toMatch(/^HTTP\/1\.1 400 Bad Request\r\n/);
  });
});
