// The program's settings, and their validation. An option of etcd's client that is not set keeps the client's default.

package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	modeRequests = "requests"
	modeWatch    = "watch"
	modeSession  = "session"
	modeElection = "election"

	// settingPrefix tells the settings from the rest of the environment.
	settingPrefix = "CLIENT_"
)

type settings struct {
	mode   string
	prefix string
	// instance and members are faultline's: the name of this instance, and the URLs of n1, n2 and so on.
	instance string
	members  []string

	config         clientv3.Config
	reconnectMax   time.Duration
	requireLeader  bool
	requestTimeout time.Duration
	// startOn has the endpoints on which the first streams are opened. Empty: any of config.Endpoints.
	startOn []string

	request     string
	rate        int
	concurrency int
	valueBytes  int

	sessionTTL    time.Duration
	onSessionLoss string
}

type setting struct {
	name string
	// modes are those in which the setting has an effect. Nil: all.
	modes []string
	// fallback is the value of a setting that the environment lacks.
	fallback string
	set      func(value string) error
}

// table lists the settings in the order in which they are read: one may depend on those above it.
func (s *settings) table() []setting {
	requests := []string{modeRequests}
	sessions := []string{modeSession, modeElection}
	streams := []string{modeWatch, modeSession, modeElection}
	return []setting{
		{"MODE", nil, modeRequests, oneOf(&s.mode, modeRequests, modeWatch, modeSession, modeElection)},
		{"PREFIX", nil, "", s.setPrefix},
		{"ENDPOINTS", nil, "all", s.setEndpoints},
		{"START_ON", streams, "", s.setStartOn},
		{"AUTO_SYNC_INTERVAL", nil, "off", durationOrOff(&s.config.AutoSyncInterval)},
		{"KEEPALIVE_TIME", nil, "off", durationOrOff(&s.config.DialKeepAliveTime)},
		{"KEEPALIVE_TIMEOUT", nil, "20s", duration(&s.config.DialKeepAliveTimeout)},
		{"PERMIT_WITHOUT_STREAM", nil, "off", onOrOff(&s.config.PermitWithoutStream)},
		{"REQUIRE_LEADER", nil, "off", onOrOff(&s.requireLeader)},
		{"REQUEST_TIMEOUT", nil, "5s", durationOrOff(&s.requestTimeout)},
		{"DIAL_TIMEOUT", nil, "off", durationOrOff(&s.config.DialTimeout)},
		{"MAX_UNARY_RETRIES", nil, "100", integer(&s.config.MaxUnaryRetries, 1, 1_000_000)},
		{"BACKOFF_WAIT_BETWEEN", nil, "25ms", duration(&s.config.BackoffWaitBetween)},
		{"RECONNECT_MAX_DELAY", nil, "120s", duration(&s.reconnectMax)},
		{"REQUEST", requests, "put", oneOf(&s.request, slices.Sorted(maps.Keys(requestKinds))...)},
		{"RATE", requests, "10", integer(&s.rate, 1, 10_000)},
		{"CONCURRENCY", requests, "1000", integer(&s.concurrency, 1, 10_000)},
		{"VALUE_BYTES", requests, "16", integer(&s.valueBytes, 0, 1<<20)},
		{"SESSION_TTL", sessions, "60s", wholeSeconds(&s.sessionTTL)},
		{"ON_SESSION_LOSS", sessions, "exit", oneOf(&s.onSessionLoss, "exit", "retry")},
	}
}

// readSettings refuses a setting that would be ignored, because the run would then seem to show that it does not help.
func readSettings(environment []string) (*settings, error) {
	variables := map[string]string{}
	for _, entry := range environment {
		name, value, _ := strings.Cut(entry, "=")
		variables[name] = value
	}
	if variables["ETCD_ENDPOINTS"] == "" {
		return nil, errors.New("ETCD_ENDPOINTS is not set: start this program from a plan's `apps`")
	}
	s := &settings{instance: variables["FAULTLINE_INSTANCE"], members: strings.Split(variables["ETCD_ENDPOINTS"], ",")}
	table := s.table()
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if err := checkName(name, table); err != nil {
			return nil, err
		}
	}
	for _, each := range table {
		name := settingPrefix + each.name
		value, isSet := variables[name]
		if each.modes != nil && !slices.Contains(each.modes, s.mode) {
			if isSet {
				return nil, fmt.Errorf("%s has no effect with CLIENT_MODE=%s", name, s.mode)
			}
			continue
		}
		if !isSet {
			value = each.fallback
		}
		if err := each.set(value); err != nil {
			return nil, fmt.Errorf("%s=%q: %w", name, value, err)
		}
	}
	return s, secure(&s.config, variables)
}

// checkName accepts a setting's name, and that of a variable which is meant for something else.
func checkName(name string, table []setting) error {
	bare, hasPrefix := strings.CutPrefix(strings.ToUpper(name), settingPrefix)
	var names []string
	for _, each := range table {
		if name == settingPrefix+each.name {
			return nil
		}
		if strings.ReplaceAll(bare, "_", "") == strings.ReplaceAll(each.name, "_", "") {
			return fmt.Errorf("%s is not a setting; did you mean %s%s?", name, settingPrefix, each.name)
		}
		names = append(names, each.name)
	}
	if hasPrefix {
		return fmt.Errorf("%s is not a setting; after %s comes one of %s", name, settingPrefix, strings.Join(names, ", "))
	}
	return nil
}

func (s *settings) setPrefix(value string) error {
	s.prefix = value
	if value == "" {
		s.prefix = s.mode + "/"
	}
	return nil
}

func (s *settings) setEndpoints(value string) error {
	if value == "all" {
		s.config.Endpoints = s.members
		return nil
	}
	for name := range strings.SplitSeq(value, ",") {
		endpoint, ok := s.endpointOf(strings.TrimSpace(name), s.members)
		if !ok {
			return fmt.Errorf("expected all, own, or members from n1 to n%d with commas between them", len(s.members))
		}
		s.config.Endpoints = append(s.config.Endpoints, endpoint)
	}
	return nil
}

func (s *settings) setStartOn(value string) error {
	if value == "any" {
		return nil
	}
	if value == "" {
		value = "own"
	}
	endpoint, ok := s.endpointOf(value, s.config.Endpoints)
	if !ok || !slices.Contains(s.config.Endpoints, endpoint) {
		return errors.New("expected own, any, or one of the members in CLIENT_ENDPOINTS, such as n1")
	}
	s.startOn = []string{endpoint}
	return nil
}

// endpointOf resolves a member's name, or "own": the instances take the candidates in turn.
func (s *settings) endpointOf(name string, candidates []string) (string, bool) {
	if name == "own" {
		number, _ := strconv.Atoi(s.instance[strings.LastIndex(s.instance, "n")+1:])
		return candidates[max(number-1, 0)%len(candidates)], true
	}
	for i, endpoint := range s.members {
		if name == fmt.Sprint("n", i+1) {
			return endpoint, true
		}
	}
	return "", false
}

func oneOf(target *string, words ...string) func(string) error {
	return func(value string) error {
		if !slices.Contains(words, value) {
			return fmt.Errorf("expected one of %s", strings.Join(words, ", "))
		}
		*target = value
		return nil
	}
}

func onOrOff(target *bool) func(string) error {
	return func(value string) error {
		*target = value == "on" || value == "true"
		if !*target && value != "off" && value != "false" {
			return errors.New("expected on or off")
		}
		return nil
	}
}

func integer[Number int | uint](target *Number, least, most int) func(string) error {
	return func(value string) error {
		number, err := strconv.Atoi(value)
		if err != nil || number < least || number > most {
			return fmt.Errorf("expected a whole number from %d to %d", least, most)
		}
		*target = Number(number)
		return nil
	}
}

func duration(target *time.Duration) func(string) error {
	return func(value string) (err error) {
		if *target, err = time.ParseDuration(value); err != nil || *target <= 0 {
			return errors.New("expected a duration, such as 10s")
		}
		return nil
	}
}

// durationOrOff also takes 0, which is how the client's own configuration says off.
func durationOrOff(target *time.Duration) func(string) error {
	return func(value string) (err error) {
		if value == "off" {
			value = "0"
		}
		if *target, err = time.ParseDuration(value); err != nil || *target < 0 {
			return errors.New("expected a duration, such as 10s, or off")
		}
		return nil
	}
}

func wholeSeconds(target *time.Duration) func(string) error {
	return func(value string) error {
		if duration(target)(value) != nil || *target%time.Second != 0 {
			return errors.New("expected whole seconds, such as 10s")
		}
		return nil
	}
}
