import { expect } from 'vitest';
import { SimulationError, simulate } from '../../src/entries/test.ts';

/** The error of a simulation that has to fail. */
export async function failureOf(...args: Parameters<typeof simulate>): Promise<SimulationError> {
  const error: unknown = await simulate(...args).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(SimulationError);
  return error as SimulationError;
}

/** Waits by the global timer. */
export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
