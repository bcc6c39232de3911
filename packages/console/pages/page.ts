/** The properties of every page. */
export interface PageProps {
  /** The part of the URL between the page's name and the fields of its view, decoded. */
  readonly rest: string;
}
