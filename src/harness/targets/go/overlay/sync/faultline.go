// The lock methods, which visit their caller's site while the lock is not held.

package sync

import "internal/runtime/sys"

func flVisit(pc uintptr)

func (m *Mutex) Lock()      { flVisit(sys.GetCallerPC()); m.flLock() }
func (m *Mutex) Unlock()    { m.flUnlock(); flVisit(sys.GetCallerPC()) }
func (m *RWMutex) Lock()    { flVisit(sys.GetCallerPC()); m.flLock() }
func (m *RWMutex) Unlock()  { m.flUnlock(); flVisit(sys.GetCallerPC()) }
func (m *RWMutex) RLock()   { flVisit(sys.GetCallerPC()); m.flRLock() }
func (m *RWMutex) RUnlock() { m.flRUnlock(); flVisit(sys.GetCallerPC()) }
