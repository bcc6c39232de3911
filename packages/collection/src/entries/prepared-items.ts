/** Makes a generator at once, so that it copies its arguments as they are. A wrong argument fails the first step, as other errors do. */
export function preparedNow<Item>(make: () => AsyncGenerator<Item>): AsyncGenerator<Item> {
  try {
    return make();
  } catch (error) {
    return failingWith(error);
  }
}

/** A generator whose first step fails. */
export async function* failingWith<Item>(error: unknown): AsyncGenerator<Item> {
  yield await Promise.reject<Item>(error);
}
