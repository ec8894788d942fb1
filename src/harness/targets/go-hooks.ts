/** The Go files that an instrumented build adds to the standard library. go-overlay.ts connects them to it. */
import { CERTAIN, CONTROL, CONTROL_VARIABLE, RULES_MAX, SITE, SITES_MAX } from "../../base/control-file.ts";

/** For package `runtime`: maps the control file, and derives the clocks from it. */
export const CLOCK_HOOKS: string = `package runtime

import (
	"internal/runtime/atomic"
	"unsafe"
)

type flClock struct{ sinceNs, skewNs, drift, jumpNs float64 }

type flFile struct {
	version, seen uint32
	clocks        [2]flClock
	armed         uint32
	_             [${CONTROL.sites - CONTROL.armed - 4}]byte
	sites         [${SITES_MAX}]flSite
	rules         [${RULES_MAX}]flRule
}

// The build fails unless this layout has the size of the harness's.
var _ [unsafe.Sizeof(flFile{})]byte = [${CONTROL.bytes}]byte{}

var (
	// The address of the mapped file, or 0. Code that reads the time must not run write barriers.
	flAddress uintptr
	// The skew when the process started, which is left out so that its clock does not jump then.
	flInitialSkew int64
	flLatest      int64
)

//go:nosplit
func flControl() *flFile { return (*flFile)(unsafe.Pointer(flAddress)) }

func flOpen() {
	var path [4096]byte
	if copy(path[:len(path)-1], gogetenv("${CONTROL_VARIABLE}")) == 0 {
		return
	}
	const readWrite, shared = 2, 1
	fd := open((*byte)(noescape(unsafe.Pointer(&path))), readWrite|_O_CLOEXEC, 0)
	file, errno := mmap(nil, unsafe.Sizeof(flFile{}), _PROT_READ|_PROT_WRITE, shared, fd, 0)
	if errno != 0 {
		throw("cannot map the file in ${CONTROL_VARIABLE}")
	}
	closefd(fd)
	flAddress = uintptr(file)
	flInitialSkew = flSkew(nanotime1())
}

//go:nosplit
func flSetting() flClock {
	for file := flControl(); ; {
		version := atomic.Load(&file.version)
		clock := file.clocks[version&1]
		if atomic.Load(&file.version) != version {
			continue
		}
		if file.seen != version {
			file.seen = version
		}
		return clock
	}
}

//go:nosplit
func flSkew(now int64) int64 {
	clock := flSetting()
	return int64(clock.skewNs + (float64(now)-clock.sinceNs)*clock.drift)
}

// A slower rate takes effect a moment after it began, so the clock may have to wait until it has caught up.
//
//go:nosplit
func flMonotonic(now int64) int64 {
	if flAddress == 0 {
		return now
	}
	now += flSkew(now) - flInitialSkew
	for {
		latest := atomic.Loadint64(&flLatest)
		if now <= latest {
			return latest
		}
		if atomic.Casint64(&flLatest, latest, now) {
			return now
		}
	}
}

func flNow(sec int64, nsec int32, monotonic int64) (int64, int32, int64) {
	if flAddress == 0 {
		return sec, nsec, monotonic
	}
	wall := sec*1e9 + int64(nsec) + int64(flSetting().jumpNs)
	return wall / 1e9, int32(wall % 1e9), flMonotonic(monotonic)
}

// Converts a timeout for the kernel. It is at most 20 ms, so that a sleeping thread notices a change of rate.
//
//go:nosplit
func flTimeout(ns int64) int64 {
	if flAddress == 0 || ns <= 0 {
		return ns
	}
	return int64(min(float64(ns)/(1+flSetting().drift), 20e6)) + 1
}
`;

/** For package `runtime`: names the sites at which etcd's code locks and unlocks, and applies the rules to them. */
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

type flRule struct {
	seed, chance, visitsMax, sleepUs, stopAtVisit, listedCount, kills, stoppedAt uint32
	listed, hits [${SITES_MAX}]uint32
}

const flIgnored = ${SITES_MAX}

var (
	// A hash table of return addresses, each shifted left by 16 bits and joined with the index of its site.
	flCallers [8 * ${SITES_MAX}]uint64
	// When each site may sleep again.
	flRestsUntil [${SITES_MAX}]int64
)

//go:linkname flVisit sync.flVisit
func flVisit(pc uintptr) {
	if flAddress == 0 {
		return
	}
	index := flSiteAt(pc)
	if index == flIgnored {
		return
	}
	file := flControl()
	hash, visits := file.sites[index].hash, atomic.Xadd(&file.sites[index].visits, 1)
	for i, armed := 0, atomic.Load(&file.armed); armed != 0; i, armed = i+1, armed>>1 {
		rule := &file.rules[i]
		random := flMix(uint64(rule.seed)<<32 | uint64(hash))
		if armed&1 == 0 || uint32(random%${CERTAIN}) >= rule.chance || visits > rule.visitsMax || !rule.lists(hash) {
			continue
		}
		if rule.stopAtVisit == 0 {
			rule.sleep(index, int64(rule.sleepUs)*1000>>(random>>32%7))
		} else if atomic.Xadd(&rule.hits[index], 1) >= rule.stopAtVisit && atomic.Cas(&rule.stoppedAt, 0, index+1) {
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

func (rule *flRule) lists(hash uint32) bool {
	for _, listed := range rule.listed[:rule.listedCount] {
		if listed == hash {
			return true
		}
	}
	return rule.listedCount == 0
}

// A site rests 20 times as long as it slept, so a rare site nearly always sleeps, and a hot one stays fast.
func (rule *flRule) sleep(index uint32, ns int64) {
	now, until := nanotime(), atomic.Loadint64(&flRestsUntil[index])
	if now >= until && atomic.Casint64(&flRestsUntil[index], until, now+21*ns) {
		atomic.Xadd(&rule.hits[index], 1)
		timeSleep(ns)
	}
}

func flSiteAt(pc uintptr) uint32 {
	first := flMix(uint64(pc))
	for i := range uint64(len(flCallers)) {
		entry := &flCallers[(first+i)%uint64(len(flCallers))]
		if atomic.Load64(entry) == 0 {
			atomic.Cas64(entry, 0, uint64(pc)<<16|uint64(flRegister(flSiteName(pc))))
		}
		if found := atomic.Load64(entry); found>>16 == uint64(pc) {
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
	hash := uint32(0x811c9dc5)
	for i := range len(name) {
		hash = (hash ^ uint32(name[i])) * 0x01000193
	}
	hash |= 1
	for i := range uint32(${SITES_MAX}) {
		index := (hash>>1 + i) % ${SITES_MAX}
		site := &flControl().sites[index]
		if atomic.Cas(&site.hash, 0, hash) || atomic.Load(&site.hash) == hash {
			copy(site.name[:], name)
			return index
		}
	}
	return flIgnored
}

// Returns a name such as "mvcc.(*store).Read:42", or "" for code outside etcd, its Raft library and bbolt.
func flSiteName(pc uintptr) string {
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
	name += ":" + strconv.Itoa(line)
	return name[max(0, len(name)-len(flSite{}.name)):]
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
