/** Runs the first part of a call once the client has room for the call. */
export type Admit = <Result>(work: () => Promise<Result>) => Promise<Result>;

/**
 * Makes a scan wait for admission before its first item. The program sets the pace of the later ones, which do not wait.
 * The generator is changed and not wrapped, since a second generator would cost three promises for each item.
 */
export function admittedItems<Item>(items: AsyncGenerator<Item>, admit: Admit): AsyncGenerator<Item> {
  const next = items.next.bind(items);
  let isAdmitted = false;
  /** The latest step that was asked for before the scan was admitted. */
  let early: Promise<IteratorResult<Item>> | undefined;
  items.next = () => {
    if (isAdmitted) return next();
    // `throw` ends the generator, as an error of its own would.
    const asked = early?.then(next, next) ?? admit(next).catch((error: unknown) => items.throw(error));
    const step = asked.finally(() => {
      isAdmitted = early === step;
    });
    early = step;
    return step;
  };
  return items;
}
