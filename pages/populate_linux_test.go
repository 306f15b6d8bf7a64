package pages

import (
	"errors"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// TestPopulate: a large buffer has its memory before anything is written to it.
func TestPopulate(t *testing.T) {
	buf := NewBuffer(64 << 20)
	whole := buf[:cap(buf)]
	at := uintptr(unsafe.Pointer(unsafe.SliceData(whole)))
	whole = whole[-at%pageSize:]
	there := make([]byte, uintptr(len(whole))/pageSize)
	if _, _, err := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(unsafe.SliceData(whole))), uintptr(len(there))*pageSize,
		uintptr(unsafe.Pointer(unsafe.SliceData(there)))); err != 0 {
		t.Fatal(err)
	}
	missing := 0
	for _, page := range there {
		missing += int(1 - page&1)
	}
	if missing > 0 {
		if err := unix.Madvise(whole[:pageSize], unix.MADV_POPULATE_WRITE); errors.Is(err, unix.EINVAL) {
			t.Skip("Linux before 5.14 has no MADV_POPULATE_WRITE")
		}
		t.Errorf("%d of %d pages are not there", missing, len(there))
	}
	populate(nil)
	populate(whole[1:100]) // no whole page
}
