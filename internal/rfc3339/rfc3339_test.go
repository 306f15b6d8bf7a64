package rfc3339

import (
	"testing"
	"time"
)

func TestAgreesWithPackageTime(t *testing.T) {
	for i := range int64(5000) {
		want := time.Unix(-62e9+i*61_234_567, i*199_999).In(time.FixedZone("", int(i%97-48)*900))
		text := want.Format(time.RFC3339Nano)
		if got, ok := Parse([]byte(text)); !ok || !got.HasZone || got.MS != want.UnixMilli() {
			t.Fatalf("%s is %+v, want %d", text, got, want.UnixMilli())
		}
	}
}

func TestForms(t *testing.T) {
	for text, want := range map[string]int64{
		"1970-01-02": DayMS, "1970-01-01 01:01+01": minuteMS, "1970-01-01t00:00:01z": 1000, "1970-01-01T00:00:00-0001": minuteMS,
		"2100-02-29": -1, "1970-13-01": -1, "1970-01-01T24:00Z": -1, "1970-01-01T00:00:00.Z": -1, "1970-01-01Z": -1, "": -1,
	} {
		if got, ok := Parse([]byte(text)); ok != (want >= 0) || ok && got.MS != want {
			t.Errorf("%q is %+v, %v, want %d", text, got, ok, want)
		}
	}
}
