// Applies the rules of the control file to the sites that etcd's code visits.

package runtime

import "internal/runtime/atomic"

type flRule struct {
	seed, chance, visitsMax, sleepUs, stopAtVisit, listedCount, kills, serial, stoppedAt, visits uint32

	listed, hits [flSitesMax]uint32
}

var (
	// When each site may sleep again.
	flRestsUntil [flSitesMax]int64
	// For each rule and site: the serial of the rule that last examined the site, and in the lowest bit if it lists it.
	flListings [flRulesMax][flSitesMax]uint32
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
		isSelected := armed&1 != 0 && uint32(random%flCertain) < rule.chance && visits <= rule.visitsMax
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
