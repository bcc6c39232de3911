/** The limits of collections. `load` checks them itself, so that it can name the line that exceeds one. */
export const collectionLimits = {
  maxKeyBytes: 7 * 1024,
  maxValueBytes: 6 * 1024 * 1024 - 16,
  allowsEmptyKey: true,
  // A line may have a structured value three times: as base64, as Node prints it, and as a document.
  maxCharactersPerByte: 16,
};
