package collector

import (
	"runtime/metrics"
	"sync/atomic"
)

// Heap holds Go's figures about its heap.
type Heap struct {
	All     int64 // bytes on the heap, garbage included
	Live    int64 // live bytes after the last run of the garbage collector
	Free    int64 // bytes that could be returned to the system
	Scanned int64 // bytes on the heap that may contain pointers
}

// More returns how much was allocated since the last collection, garbage included.
func (h Heap) More() int64 { return h.All - h.Live }

// ReadHeap measures the heap.
func ReadHeap() Heap {
	v := read("/memory/classes/heap/objects:bytes", "/gc/heap/live:bytes", freePages, "/gc/scan/heap:bytes")
	return Heap{All: v[0], Live: v[1], Free: v[2], Scanned: v[3]}
}

// Process holds Go's figures about all its memory.
type Process struct {
	Resident int64 // bytes that Go holds of the system's memory
	InUse    int64 // the part that it can neither reuse nor return
	Limit    int64 // Go's limit for Resident
}

// LastResident is Resident at the last ReadProcess.
var LastResident atomic.Int64

// ReadProcess measures the process.
func ReadProcess() Process {
	v := read("/memory/classes/total:bytes", "/memory/classes/heap/released:bytes", freePages, "/gc/gomemlimit:bytes")
	resident := v[0] - v[1]
	LastResident.Store(resident)
	return Process{Resident: resident, InUse: resident - v[2], Limit: v[3]}
}

const freePages = "/memory/classes/heap/free:bytes"

func read(a, b, c, d string) (values [4]int64) {
	samples := []metrics.Sample{{Name: a}, {Name: b}, {Name: c}, {Name: d}}
	metrics.Read(samples)
	for i, s := range samples {
		values[i] = int64(s.Value.Uint64())
	}
	return values
}
