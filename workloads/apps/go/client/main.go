// A program that does one thing with etcd's Go client: requests, a watch, a session or an election. Environment
// variables choose which, and set the client's options, so that a plan can reproduce a report about that client without
// any programming. settings.go lists them. With the argument "check", the program only validates them.
package main

import (
	"fmt"
	"os"
	"slices"
	"time"
)

const (
	exitBadSetting  = 2
	exitSessionLost = 3
	// retryPause separates the attempts of a mode, so that an error that comes at once does not cause a busy loop.
	retryPause = 200 * time.Millisecond
)

func main() {
	s, err := readSettings(os.Environ())
	if err != nil {
		exit(exitBadSetting, err)
	}
	if arguments := os.Args[1:]; slices.Equal(arguments, []string{"check"}) {
		return
	} else if len(arguments) > 0 {
		exit(exitBadSetting, fmt.Errorf("unknown argument %q: settings are variables, such as CLIENT_MODE", arguments[0]))
	}

	c, err := connect(s)
	for err != nil {
		fmt.Println("could not connect:", err)
		time.Sleep(retryPause)
		c, err = connect(s)
	}
	attempt := map[string]func() error{
		modeRequests: c.sendRequests,
		modeWatch:    (&watcher{client: c}).follow,
		modeSession:  func() error { return c.withSession(c.register) },
		modeElection: func() error { return c.withSession(c.lead) },
	}[s.mode]
	for {
		if err := attempt(); err != nil {
			fmt.Printf("%s failed: %v\n", s.mode, err)
		}
		time.Sleep(retryPause)
	}
}

func exit(code int, reason error) {
	fmt.Println(reason)
	os.Exit(code)
}
