import type { Random } from '@flotilla/runtime';

/** Ways to make a value, each with its weight. */
export type Choices<Value> = readonly (readonly [weight: number, make: () => Value])[];

/** Makes one of the choices, by their weights. */
export function weighted<Value>(random: Random, choices: Choices<Value>): Value {
  let left = random.fraction() * choices.reduce((sum, [weight]) => sum + weight, 0);
  for (const [weight, make] of choices) {
    left -= weight;
    if (left < 0) return make();
  }
  return (choices[0] as Choices<Value>[0])[1]();
}
