/** The number of keys on one page of the Data page's lists. */
export const pairsOfPage = 100;
