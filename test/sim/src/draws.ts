import type { Random } from '@flotilla/runtime';

/** One of the values, each as likely as the others. */
export function oneOf<Value>(random: Random, values: readonly Value[]): Value {
  return values[random.integer(0, values.length)] as Value;
}

/** `count` of the values, none twice. */
export function someOf<Value>(random: Random, values: readonly Value[], count: number): Value[] {
  const left = [...values];
  return Array.from(
    { length: Math.min(count, left.length) },
    () => left.splice(random.integer(0, left.length), 1)[0] as Value,
  );
}
