/** The error for a damaged file of a run folder. It has a file of its own because start-up imports it. */

/** The message is one line that names the file. */
export class RunFileError extends SyntaxError {}
