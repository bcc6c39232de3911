/** The limits of collections. `load` checks them itself, so that it can name the line that exceeds one. */
export const collectionLimits = { maxKeyBytes: 7 * 1024, maxValueBytes: 6 * 1024 * 1024 - 16 };
