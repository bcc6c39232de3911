// How the command and the console read and show keys, values and conditions. Programs do not load this.
export {
  boundOfTexts,
  type CollectionKinds,
  type CollectionSample,
  contentOfText,
  dateOfIso,
  keyKindOf,
  kindsOf,
  misfitOf,
  misfitOfWhere,
  needsQuotes,
  sampleOf,
  tupleOfText,
  typedJsonOf,
  valueOfText,
  valueOfTypedJson,
  whereOfTexts,
} from '@flotilla/collection/internal/text';
