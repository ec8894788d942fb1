// Sets etcd's variable for the size of WAL segments, in whichever package a release has it.

package runtime

import (
	"internal/strconv"
	_ "unsafe"
)

//go:linkname flSegmentBytes34 go.etcd.io/etcd/wal.SegmentSizeBytes
var flSegmentBytes34 int64

//go:linkname flSegmentBytes35 go.etcd.io/etcd/server/v3/wal.SegmentSizeBytes
var flSegmentBytes35 int64

//go:linkname flSegmentBytes36 go.etcd.io/etcd/server/v3/storage/wal.SegmentSizeBytes
var flSegmentBytes36 int64

func flSizeSegments() {
	if size, err := strconv.ParseInt(gogetenv(flSegmentVariable), 10, 64); err == nil {
		flSegmentBytes34, flSegmentBytes35, flSegmentBytes36 = size, size, size
	}
}
