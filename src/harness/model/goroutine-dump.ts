/** The lines by which a goroutine dump is found in a member's log. */

/** With this line, Go's runtime begins the goroutine dump that SIGQUIT asks for. It may end an unfinished line. */
export const DUMP_START = "SIGQUIT: quit";

/** The line above a goroutine's stack, with its state: "goroutine 7 gp=0xc000007c00 m=nil [chan send, 2 minutes]:". */
export const GOROUTINE_HEADER: RegExp = /^goroutine \d+ [^[\n]*\[([^,\]\n]+).*:$/m;
