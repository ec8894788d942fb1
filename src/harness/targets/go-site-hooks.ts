/**
 * The Go files that give an instrumented build its lock sites and file sites. All their shared state is in package
 * `runtime`, which the race detector does not observe, so they neither race nor hide a race.
 */
import { CERTAIN, RULES_MAX, SITE, SITES_MAX } from "../../base/control-file.ts";

/** For package `runtime`: applies the rules to the sites that etcd's code visits. */
export const RULE_HOOKS: string = `package runtime

import "internal/runtime/atomic"

type flRule struct {
	seed, chance, visitsMax, sleepUs, stopAtVisit, listedCount, kills, serial, stoppedAt, visits uint32
	listed, hits [${SITES_MAX}]uint32
}

var (
	// When each site may sleep again.
	flRestsUntil [${SITES_MAX}]int64
	// For each rule and site: the serial of the rule that last examined the site, and in the lowest bit if it lists it.
	flListings [${RULES_MAX}][${SITES_MAX}]uint32
)

func flApplyRules(index uint32) {
	// A kill while a panic runs the deferred calls would hide the crash.
	if index == flIgnored || getg()._panic != nil {
		return
	}
	file := flControl()
	site := &file.sites[index]
	visits := atomic.Xadd(&site.visits, 1)
	for i, armed := 0, atomic.Load(&file.armed); armed != 0; i, armed = i+1, armed>>1 {
		rule := &file.rules[i]
		random := flMix(uint64(rule.seed)<<32 | uint64(site.hash))
		isSelected := armed&1 != 0 && uint32(random%${CERTAIN}) < rule.chance && visits <= rule.visitsMax
		if !isSelected || !rule.lists(site, &flListings[i][index]) {
			continue
		}
		if rule.stopAtVisit == 0 {
			rule.sleep(index, int64(rule.sleepUs)*1000>>(random>>32%7))
		} else if rule.countVisit(index) >= rule.stopAtVisit && atomic.Cas(&rule.stoppedAt, 0, index+1) {
			if rule.kills != 0 {
				raiseproc(_SIGKILL)
			}
			// A rule that takes over this slot clears stoppedAt.
			for atomic.Load(&file.armed)>>i&1 != 0 && atomic.Load(&rule.stoppedAt) == index+1 {
				timeSleep(2e6)
			}
			return
		}
	}
}

func (rule *flRule) countVisit(index uint32) uint32 {
	if rule.listedCount == 1 {
		return atomic.Xadd(&rule.visits, 1)
	}
	return atomic.Xadd(&rule.hits[index], 1)
}

func (rule *flRule) lists(site *flSite, cached *uint32) bool {
	serial, listed := atomic.Load(&rule.serial), rule.listed[:rule.listedCount]
	if len(listed) == 0 {
		return true
	}
	listing := atomic.Load(cached)
	if listing>>1 != serial {
		listing = serial << 1
		if flHasWords(gostringnocopy(&site.name[0]), listed) {
			listing |= 1
		}
		atomic.Store(cached, listing)
	}
	return listing&1 != 0
}

// Whether some consecutive words of the name have one of the hashes, with or without the last word's line number.
func flHasWords(name string, hashes []uint32) bool {
	for start := range len(name) {
		if start > 0 && name[start-1] != ' ' {
			continue
		}
		for end := start + 1; end <= len(name); end++ {
			if end < len(name) && name[end] != ' ' && name[end] != ':' {
				continue
			}
			own := flHash(name[start:end])
			for _, hash := range hashes {
				if hash == own {
					return true
				}
			}
		}
	}
	return false
}

// A site rests 20 times as long as it slept, so a rare site nearly always sleeps, and a hot one stays fast.
func (rule *flRule) sleep(index uint32, ns int64) {
	now, until := nanotime(), atomic.Loadint64(&flRestsUntil[index])
	if now >= until && atomic.Casint64(&flRestsUntil[index], until, now+21*ns) {
		atomic.Xadd(&rule.hits[index], 1)
		timeSleep(ns)
	}
}
`;

/** For package `runtime`: names the sites at which etcd's code locks, unlocks, or changes a file. */
export const SITE_HOOKS: string = `package runtime

import (
	"internal/bytealg"
	"internal/runtime/atomic"
	"internal/strconv"
	"internal/stringslite"
	_ "unsafe"
)

type flSite struct {
	hash, visits uint32
	name         [${SITE.bytes - SITE.name}]byte
}

const (
	// In place of a site's index: code that is no site, and a lock's wrapper, which has a site for each caller.
	flIgnored = ${SITES_MAX}
	flWrapper = flIgnored + 1
	// A name ends with a zero byte.
	flNameMax = len(flSite{}.name) - 1
	flCalledBy = " < "
)

// A hash table. Each entry has 48 bits of a return address or of a stack's hash, and then the index of the site.
var flPlaces [8 * ${SITES_MAX}]uint64

//go:linkname flVisitLock sync.flVisit
func flVisitLock(pc uintptr) {
	if flAddress == 0 {
		return
	}
	index := flSiteAt(uint64(pc), func() uint32 {
		frame := flFrameName(pc)
		if flIsWrapper(frame) {
			return flWrapper
		}
		return flRegister(frame)
	})
	if index == flWrapper {
		var buffer [8]uintptr
		stack := buffer[:callers(1, buffer[:])]
		index = flSiteAt(flStackHash(uint64(pc), stack), func() uint32 { return flRegister(flWrapperName(pc, stack)) })
	}
	flApplyRules(index)
}

//go:linkname flVisitFile syscall.flVisit
func flVisitFile(moment, call string) {
	if flAddress == 0 || call == "" {
		return
	}
	var buffer [64]uintptr
	stack := buffer[:callers(1, buffer[:])]
	key := flStackHash(uint64(flHash(moment))<<32|uint64(flHash(call)), stack)
	flApplyRules(flSiteAt(key, func() uint32 { return flRegister(flFileName(moment+" "+call+" ", stack)) }))
}

// The result has its highest bit set, which no return address has.
func flStackHash(hash uint64, stack []uintptr) uint64 {
	for _, pc := range stack {
		hash = flMix(hash) ^ uint64(pc)
	}
	return flMix(hash)>>16 | 1<<47
}

func flSiteAt(key uint64, register func() uint32) uint32 {
	first := flMix(key)
	for i := range uint64(len(flPlaces)) {
		entry := &flPlaces[(first+i)%uint64(len(flPlaces))]
		if atomic.Load64(entry) == 0 {
			atomic.Cas64(entry, 0, key<<16|uint64(register()))
		}
		if found := atomic.Load64(entry); found>>16 == key {
			return uint32(found & 0xffff)
		}
	}
	return flIgnored
}

// The table is keyed by name and outlives the process, so a site keeps its index across restarts.
func flRegister(name string) uint32 {
	if name == "" {
		return flIgnored
	}
	hash := flHash(name)
	for i := range uint32(${SITES_MAX}) {
		index := (hash>>1 + i) % ${SITES_MAX}
		site := &flControl().sites[index]
		if atomic.Cas(&site.hash, 0, hash) || atomic.Load(&site.hash) == hash {
			copy(site.name[:flNameMax], name)
			return index
		}
	}
	return flIgnored
}

// The line in the wrapper, and its callers up to the first that is no wrapper.
func flWrapperName(pc uintptr, stack []uintptr) string {
	name := flFrameName(pc)
	own, _, _ := stringslite.Cut(name, ":")
	for _, caller := range stack {
		frame := flFrameName(caller)
		if frame == "" || stringslite.HasPrefix(frame, own+":") {
			continue
		}
		name += flCalledBy + frame
		if !flIsWrapper(frame) {
			break
		}
	}
	return name
}

// The prefix, and as many of etcd's callers as fit. Returns "" if there are none.
func flFileName(prefix string, stack []uintptr) string {
	name := ""
	for _, caller := range stack {
		// The logger syncs just before a panic or a fatal exit, which a kill would hide.
		if stringslite.HasPrefix(FuncForPC(caller-1).Name(), "go.uber.org/zap") {
			return ""
		}
		frame := flFrameName(caller)
		if frame == "" {
			continue
		}
		if name == "" {
			name = prefix + frame
		} else if len(name)+len(flCalledBy)+len(frame) <= flNameMax {
			name += flCalledBy + frame
		} else {
			break
		}
	}
	return name
}

// Returns a name such as "mvcc.(*store).Read:42", or "" for code outside etcd, its Raft library and bbolt.
func flFrameName(pc uintptr) string {
	function := FuncForPC(pc - 1)
	name := function.Name()
	if !stringslite.HasPrefix(name, "go.etcd.io/") {
		return ""
	}
	slash := bytealg.LastIndexByteString(name, '/')
	path, name := name[:slash], name[slash+1:]
	if stringslite.HasPrefix(name, "v3.") {
		name = path[bytealg.LastIndexByteString(path, '/')+1:] + name[2:]
	}
	name, _, _ = stringslite.Cut(name, ".deferwrap")
	_, line := function.FileLine(pc - 1)
	return name + ":" + strconv.Itoa(line)
}

// A wrapper is named like the method that it wraps, as LockInsideApply is.
func flIsWrapper(frame string) bool {
	method := frame[bytealg.LastIndexByteString(frame, '.')+1:]
	for _, prefix := range [...]string{"Lock", "lock", "RLock", "Unlock", "unlock", "RUnlock"} {
		if stringslite.HasPrefix(method, prefix) {
			return true
		}
	}
	return false
}

// The same as siteHash in the harness.
func flHash(text string) uint32 {
	hash := uint32(0x811c9dc5)
	for i := range len(text) {
		hash = (hash ^ uint32(text[i])) * 0x01000193
	}
	return hash | 1
}

// The finalizer of SplitMix64.
func flMix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
`;

/** For package `sync`: the lock methods, which visit their caller's site while the lock is not held. */
export const LOCK_HOOKS: string = `package sync

import "internal/runtime/sys"

func flVisit(pc uintptr)

func (m *Mutex) Lock()      { flVisit(sys.GetCallerPC()); m.flLock() }
func (m *Mutex) Unlock()    { m.flUnlock(); flVisit(sys.GetCallerPC()) }
func (m *RWMutex) Lock()    { flVisit(sys.GetCallerPC()); m.flLock() }
func (m *RWMutex) Unlock()  { m.flUnlock(); flVisit(sys.GetCallerPC()) }
func (m *RWMutex) RLock()   { flVisit(sys.GetCallerPC()); m.flRLock() }
func (m *RWMutex) RUnlock() { m.flRUnlock(); flVisit(sys.GetCallerPC()) }
`;

/** For package `syscall`: what its calls that change files do first, and what they defer. */
export const FILE_HOOKS: string = `package syscall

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
`;
