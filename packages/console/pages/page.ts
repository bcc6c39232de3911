/** The properties of every page. */
export interface PageProps {
  /** The part of the URL after the page's name, decoded. */
  readonly rest: string;
}
