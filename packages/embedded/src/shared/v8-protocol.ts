// The protocol of release 0.4, which is kept for processes of that release: frames, each with one message in V8's serialization. Only
// runtimes with the same version of that format understand each other in it.
//
//   holder   welcome, then an answer or a failure for each question, and farewell if it leaves in order
//   client   questions with rising ids
import type { Socket } from 'node:net';
import { deserialize, serialize } from 'node:v8';
import { FrameReader, frameHeader } from '@flotilla/rpc';
import { TransportLostError } from './directory-transport.ts';
import { type Channel, type Identity, maxFrameBytes, type Question } from './question.ts';
import type { ServedClient } from './served-client.ts';

type ClientMessage = Question & { readonly id: number };

/** After `farewell`, the questions behind `lastId` have certainly not been begun. */
type HolderMessage =
  | ({ readonly type: 'welcome'; readonly servesFrames?: true } & Identity)
  | { readonly type: 'answer'; readonly id: number; readonly result: unknown }
  | { readonly type: 'failure'; readonly id: number; readonly code: string | undefined; readonly message: string }
  | { readonly type: 'farewell'; readonly lastId: number };

/** Waits for the welcome of a holder of release 0.4; `undefined` if none comes. */
export function openV8Channel(socket: Socket): Promise<Channel | undefined> {
  const waiting = new Map<number, { resolve(result: unknown): void; reject(error: Error): void }>();
  let lastId = 0;
  let lastBegun = Number.POSITIVE_INFINITY;
  const ask = async (question: Question): Promise<unknown> => {
    if (socket.destroyed) throw new TransportLostError(false);
    // Such a holder has no metrics, and does not answer the end of a stream.
    if (question.type === 'metrics') return '';
    lastId += 1;
    send(socket, { id: lastId, ...question });
    if (question.type === 'endStream') return undefined;
    return new Promise((resolve, reject) => waiting.set(lastId, { resolve, reject }));
  };
  return new Promise((resolve) => {
    receive<HolderMessage>(socket, (message) => {
      if (message.type === 'welcome') resolve(message.servesFrames ? undefined : { identity: message, ask });
      else if (message.type === 'farewell') {
        lastBegun = message.lastId;
        socket.destroy();
      } else {
        const call = waiting.get(message.id);
        waiting.delete(message.id);
        if (message.type === 'answer') call?.resolve(message.result);
        else call?.reject(Object.assign(new Error(message.message), { code: message.code }));
      }
    });
    socket.on('close', () => {
      resolve(undefined);
      for (const [id, { reject }] of waiting) reject(new TransportLostError(id <= lastBegun));
    });
  });
}

/** Serves the connection of a process of release 0.4. */
export function serveV8(socket: Socket, client: ServedClient): void {
  send(socket, { type: 'welcome', servesFrames: true, ...(client.welcome({ mayHold: false }) as Identity) });
  let lastId = 0;
  void client.dismissed.then(() => send(socket, { type: 'farewell', lastId }));
  receive<ClientMessage>(socket, (question) => {
    // Only a question shows that the process is of that release, all of whose processes may hold.
    if (lastId === 0) client.welcome({ mayHold: true });
    if (!client.isListenedTo) return;
    const answer = client.answer(question);
    if (question.type === 'endStream') return;
    const { id } = question;
    lastId = id;
    answer.then(
      (result) => send(socket, { type: 'answer', id, result }),
      ({ code, message }: NodeJS.ErrnoException) => send(socket, { type: 'failure', id, code, message }),
    );
  });
}

/** Sends a message, unless the connection has ended. */
function send(socket: Socket, message: ClientMessage | HolderMessage): void {
  if (!socket.writable) return;
  const payload = serialize(message);
  socket.write(Buffer.concat([frameHeader(payload.length), payload]));
}

/** Hands over the messages that arrive. Anything that is no message ends the connection. */
function receive<Message>(socket: Socket, onMessage: (message: Message) => void): void {
  const frames = new FrameReader(maxFrameBytes);
  socket.on('data', (chunk: Buffer) => {
    try {
      frames.read(chunk, (payload) => onMessage(deserialize(payload)));
    } catch {
      socket.destroy();
    }
  });
}
