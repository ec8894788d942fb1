// Names the sites at which etcd's code locks, unlocks, or changes a file. All their shared state is in this package,
// which the race detector does not observe, so the hooks neither race nor hide a race.

package runtime

import (
	"internal/bytealg"
	"internal/runtime/atomic"
	"internal/strconv"
	"internal/stringslite"
	_ "unsafe"
)

type flSite struct {
	hash, visits uint32
	name         [flNameBytes]byte
}

const (
	// In place of a site's index: code that is no site, and a lock's wrapper, which has a site for each caller.
	flIgnored = flSitesMax
	flWrapper = flIgnored + 1
	// A name ends with a zero byte.
	flNameMax  = len(flSite{}.name) - 1
	flCalledBy = " < "
)

// A hash table. Each entry has 48 bits of a return address or of a stack's hash, and then the index of the site.
var flPlaces [8 * flSitesMax]uint64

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
	for i := range uint32(flSitesMax) {
		index := (hash>>1 + i) % flSitesMax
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
