// Maps the control file, and derives the clocks from it. go-overlay.ts generates the constants of its layout.

package runtime

import (
	"internal/runtime/atomic"
	"unsafe"
)

type flClock struct{ sinceNs, skewNs, drift, jumpNs float64 }

type flFile struct {
	version, seen uint32
	clocks        [2]flClock
	armed         uint32
	_             [flPaddingBytes]byte
	sites         [flSitesMax]flSite
	rules         [flRulesMax]flRule
}

// The build fails unless this layout has the size of the harness's.
var _ [unsafe.Sizeof(flFile{})]byte = [flFileBytes]byte{}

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
	if copy(path[:len(path)-1], gogetenv(flControlVariable)) == 0 {
		return
	}
	const readWrite, shared = 2, 1
	fd := open((*byte)(noescape(unsafe.Pointer(&path))), readWrite|_O_CLOEXEC, 0)
	file, errno := mmap(nil, unsafe.Sizeof(flFile{}), _PROT_READ|_PROT_WRITE, shared, fd, 0)
	if errno != 0 {
		throw("cannot map the file in " + flControlVariable)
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
