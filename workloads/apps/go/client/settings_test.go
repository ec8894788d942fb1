// Tests that a setting takes effect or is refused, and on which member each instance starts.

package main

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func read(variables string) (*settings, error) {
	return readSettings(strings.Fields("ETCD_ENDPOINTS=a,b,c FAULTLINE_INSTANCE=main-n2 PATH=/bin " + variables))
}

func TestRefusals(t *testing.T) {
	for variables, want := range map[string]string{
		"CLIENT_MODE=lock":                            `CLIENT_MODE="lock": expected one of requests, watch,`,
		"CLIENT_PINGS=on":                             "CLIENT_PINGS is not a setting; after CLIENT_ comes one of MODE,",
		"REQUIRE_LEADER=on":                           "did you mean CLIENT_REQUIRE_LEADER?",
		"requireLeader=on":                            "did you mean CLIENT_REQUIRE_LEADER?",
		"CLIENT_REQUIRE_LEADER=1":                     "expected on or off",
		"CLIENT_KEEPALIVE_TIME=10":                    "expected a duration, such as 10s, or off",
		"CLIENT_RATE=0":                               "expected a whole number from 1 to 10000",
		"CLIENT_ENDPOINTS=n1,n4":                      "members from n1 to n3",
		"CLIENT_SESSION_TTL=5s":                       "has no effect with CLIENT_MODE=requests",
		"CLIENT_MODE=session CLIENT_SESSION_TTL=1.5s": "expected whole seconds",
		"CLIENT_MODE=watch CLIENT_ENDPOINTS=n1 CLIENT_START_ON=n2": "one of the members in CLIENT_ENDPOINTS",
	} {
		if _, err := read(variables); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", variables, err, want)
		}
	}
}

func TestEndpoints(t *testing.T) {
	for variables, want := range map[string][2]string{
		"":                        {"a b c", "b"},
		"CLIENT_START_ON=any":     {"a b c", ""},
		"CLIENT_START_ON=n3":      {"a b c", "c"},
		"CLIENT_ENDPOINTS=own":    {"b", "b"},
		"CLIENT_ENDPOINTS=n1,n3":  {"a c", "c"},
		"FAULTLINE_INSTANCE=x-n4": {"a b c", "a"},
	} {
		s, err := read("CLIENT_MODE=watch " + variables)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(s.config.Endpoints, strings.Fields(want[0])) || !slices.Equal(s.startOn, strings.Fields(want[1])) {
			t.Errorf("%s: got %v starting on %v, want %q", variables, s.config.Endpoints, s.startOn, want)
		}
	}
}

func TestOptionsReachTheClient(t *testing.T) {
	s, err := read("CLIENT_KEEPALIVE_TIME=10s CLIENT_KEEPALIVE_TIMEOUT=2s CLIENT_REQUEST_TIMEOUT=off ETCDCTL_USER=u:p")
	if err != nil {
		t.Fatal(err)
	}
	if c := s.config; c.DialKeepAliveTime != 10*time.Second || c.DialKeepAliveTimeout != 2*time.Second || c.Password != "p" {
		t.Errorf("got %+v", c)
	}
	if s.requestTimeout != 0 {
		t.Errorf("got the request timeout %v", s.requestTimeout)
	}
}
