// A setup file of vitest: property tests draw the same cases in every run. `FLOTILLA_PROPERTY_SEED` gives them others.
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env.FLOTILLA_PROPERTY_SEED ?? 1) });
