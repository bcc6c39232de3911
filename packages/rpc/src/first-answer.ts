import type { CallOutcome, OpenStream, StreamEvents } from './call-outcome.ts';

/** Uses a stream as a single call: sends one request, and cancels the stream at its first answer. Never rejects. */
export function firstAnswer<Request, Response>(
  open: (events: StreamEvents<Response>) => OpenStream<Request> | Promise<OpenStream<Request>>,
  request: Request,
): Promise<CallOutcome<Response>> {
  return new Promise((resolve) => {
    let stream: OpenStream<Request> | undefined;
    const send = async (): Promise<void> => {
      stream = await open({
        onMessage(response) {
          stream?.cancel();
          resolve({ type: 'answered', response });
        },
        onEnd: (failure) =>
          resolve(failure ?? { type: 'broken', cause: new Error('the stream ended without an answer') }),
      });
      stream.write(request);
    };
    send().catch((cause: unknown) => resolve({ type: 'notSent', cause }));
  });
}
