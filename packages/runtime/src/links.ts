/**
 * How this process connects to an address of its cluster.
 *
 * - `direct`: as usual.
 * - `relayed`: through the node at `via`, because the address does not answer directly.
 * - `none`: not at all. The address is silent while other nodes answer, so that a connection fails at once instead of waiting.
 */
export type Route = { readonly type: 'direct' | 'none' } | { readonly type: 'relayed'; readonly via: string };

/** What is seen of a connection: its traffic, and its end. */
export interface LinkSocket {
  readonly bytesRead: number;
  readonly bytesWritten: number;
  readonly writableLength?: number;
  readonly destroyed: boolean;
  destroy(error?: Error): unknown;
}

/**
 * Asks a connection for a sign of life. Resolves with `true` at the sign, and with `false` if the connection takes no more calls anyway.
 * Never rejects, and need not resolve once the connection is destroyed.
 */
export type AskConnection = () => Promise<boolean>;

/** An address that does not answer directly. `via` is the node that relays, if one does. */
export interface DownLink {
  readonly address: string;
  readonly via?: string | undefined;
}

/** The links from this process to the addresses of its cluster. A link is watched for as long as it is used. */
export interface Links {
  /** The route for a new connection. It stays the same object until the route changes. */
  routeTo(address: string): Route;
  /**
   * Hands over a connection that was made by `route`. The connection is destroyed when that route is given up, or when it does not answer `ask`
   * after a pause of this process. The sockets of one connection come with the same `ask`, the lowest first.
   */
  track(address: string, route: Route, socket: LinkSocket, ask?: AskConnection): void;
  /**
   * What a request has to wait for before it is written, which is usually nothing. After a pause of this process, the promise resolves when
   * each connection to the address has answered or ended.
   */
  whenSure?(address: string): Promise<unknown> | undefined;
  /** Calls `listener` when the route changes, before connections are destroyed. The returned function unsubscribes. */
  follow(address: string, listener: () => void): () => void;
  /** Examines a link now. Resolves when its route has answered, another was taken, or none is to be expected. Rejects if the links end first. */
  examine(address: string): Promise<void>;
  readonly down: readonly DownLink[];
}

/** The route that every link begins with. */
export const directRoute: Route = Object.freeze({ type: 'direct' });
