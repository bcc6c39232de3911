/** The results of `read` for 0 up to `count - 1`, in that order, of which `width` are under way at a time. */
export async function* readAhead<Result>(
  count: number,
  width: number,
  read: (position: number) => Promise<Result>,
): AsyncGenerator<Result> {
  const underWay: Promise<Result>[] = [];
  for (let next = 0; next < count || underWay.length > 0;) {
    for (; next < count && underWay.length < width; next += 1) {
      const reading = read(next);
      // The failure is thrown in its turn.
      reading.catch(() => {});
      underWay.push(reading);
    }
    yield await (underWay.shift() as Promise<Result>);
  }
}
