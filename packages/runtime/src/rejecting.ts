/** Runs work that gives a promise, and turns what it throws into a rejection. `Promise.try` and an async function would each add a promise. */
export function rejecting<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return work();
  } catch (error) {
    return Promise.reject(error);
  }
}
