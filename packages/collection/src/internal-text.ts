// How the command and the console read and show keys, values and conditions. Programs do not load this.
export {
  type CollectionKinds,
  type CollectionSample,
  contentOfText,
  keyKindOf,
  kindsOf,
  misfitOf,
  sampleOf,
} from './text/collection-kinds.ts';
export { boundOfTexts } from './text/index-bound-text.ts';
export { dateOfIso } from './text/time-text.ts';
export { typedJsonOf, valueOfTypedJson } from './text/typed-json.ts';
export { tupleOfText, valueOfText } from './text/value-text.ts';
export { misfitOfWhere } from './text/where-misfit.ts';
export { needsQuotes, whereOfTexts } from './text/where-text.ts';
