/** The seed of a run that is given none. `npm run` and `npm test` derive it from the present commit. */
export const commitSeed = Number(process.env['FLOTILLA_COMMIT_SEED'] ?? 1);
