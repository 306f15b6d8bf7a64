package main

import "testing"

// TestAddressIsNoFileOfEntries: the advice for a file would print the password.
func TestAddressIsNoFileOfEntries(t *testing.T) {
	for _, source := range []string{"host:6379,password=my.json", "host,Password=my.csv", "redis://:secret@host.json"} {
		if err := refuseEntries(source); err != nil {
			t.Error(err)
		}
	}
}
