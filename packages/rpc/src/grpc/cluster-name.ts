/** The request header in which a caller names its cluster, as a decimal number. */
export const clusterIdHeader = 'flotilla-cluster-id';
