/** The range of a comparison's limits, for the code that reads them and the code that suggests them. */

/** The largest percentage, 1000 %, and the largest factor. A greater difference needs no statistics. */
export const LIMIT_MAX = { share: 10, factor: 1000 } as const;
