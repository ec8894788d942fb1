// Visits the sites before and after each system call that changes a file.

package syscall

func flVisit(moment, call string)

func FlBefore(call string) string {
	flVisit("before", call)
	return call
}

// A call that failed has changed nothing. os.Remove, for one, first tries to unlink a directory as a file.
func FlAfter(call string, err *error) {
	if *err == nil {
		flVisit("after", call)
	}
}

// Returns "" for an open that cannot change the file.
func FlOpenCall(flags int) string {
	if flags&O_CREAT != 0 {
		return "create"
	}
	if flags&O_TRUNC != 0 {
		return "truncate"
	}
	return ""
}
