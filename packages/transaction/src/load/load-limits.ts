/** A store remembers the load of so many seconds. */
export const mostLoadSeconds = 30;

/** The seconds that are shown unless others are asked for. */
export const usualLoadSeconds = 10;

/** A call is slow if its store has taken this long for it. */
export const slowCallMs = 100;
