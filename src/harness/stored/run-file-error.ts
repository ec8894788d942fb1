/** The error for a stored file that is damaged. It has a file of its own because start-up imports it. */

/** The message is one line that names the file. */
export class RunFileError extends SyntaxError {}
