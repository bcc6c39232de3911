// The package has no types of its own.
declare module 'snappyjs' {
  const snappy: {
    /** Throws if the data are not Snappy's, or would be longer than `maxLength`. */
    uncompress(compressed: Buffer, maxLength: number): Buffer;
  };
  export default snappy;
}
