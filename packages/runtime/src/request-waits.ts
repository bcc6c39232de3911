// A request that waits for a latch, a lock or a reservation is no work. Whoever limits the store's work has to know that, or the waiting requests
// would keep out the one that they wait for. The listener travels with the request's context, which every step has at hand.

/** Hears that a request has begun to wait for another. */
export interface WaitListener {
  setAside(): void;
}

type Followed = { waitListener?: WaitListener };

/** Has `listener` hear when the request with this context waits. */
export function followWaits(context: object, listener: WaitListener): void {
  (context as Followed).waitListener = listener;
}

/** Tells that the request with this context is about to wait. */
export function noteWait(context: object | undefined): void {
  (context as Followed | undefined)?.waitListener?.setAside();
}
