/** A scratch buffer viewed both as two 32-bit words and as one 64-bit integer: the cheapest way to convert bigints. */
export const words: Uint32Array = new Uint32Array(2);
export const signedWord: BigInt64Array = new BigInt64Array(words.buffer);
export const unsignedWord: BigUint64Array = new BigUint64Array(words.buffer);
export const LOW: 0 | 1 = new Uint8Array(new Uint16Array([1]).buffer)[0] === 1 ? 0 : 1;
export const HIGH: 0 | 1 = LOW === 0 ? 1 : 0;

export const TWO_32: number = 2 ** 32;
/** ASCII strings up to this length are converted in a loop, which is faster than TextEncoder or TextDecoder. */
export const SHORT_STRING_LENGTH = 64;
