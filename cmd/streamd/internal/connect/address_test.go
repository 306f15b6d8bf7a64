package connect

import (
	"strings"
	"testing"
)

func TestParseAddress(t *testing.T) {
	for text, want := range map[string]Address{
		"h:1":                      {Network: "tcp", Addr: "h:1"},
		"h":                        {Network: "tcp", Addr: "h:6379"},
		"[::1]:2":                  {Network: "tcp", Addr: "[::1]:2"},
		"::1":                      {Network: "tcp", Addr: "[::1]:6379"},
		"[fe80::1%lo]:2":           {Network: "tcp", Addr: "[fe80::1%lo]:2"},
		"./s":                      {Network: "unix", Addr: "./s"},
		"unix:///run/s?db=3":       {Network: "unix", Addr: "/run/s", DB: 3},
		"redis://:a,pwd=b@h":       {Network: "tcp", Addr: "h:6379", Password: "a,pwd=b"},
		"redis://secret@h/":        {Network: "tcp", Addr: "h:6379", Password: "secret"},
		"rediss://ann:a%2Fb@h:1/2": {Network: "tcp", Addr: "h:1", User: "ann", Password: "a/b", DB: 2, TLS: true},
	} {
		if got, err := ParseAddress(text); err != nil || got != want {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "6380", "h:x", "a:secret@h", "http://h", "redis://h/x", "redis://h?x=1",
		"redis://a:secret/@h", "redis://a:1?secret@h", "redis://a:1#secret@h",
		"h:1,password=secret", "h,password=secret", "h,Password=secret:1", "password=secret,h:1", "h,token=secret",
		"redis://h,password=secret", "redis://h,password=a@secret", "/run/s,password=secret", "h:1:secret", "h:1 secret",
		"ann:secret", "redis://h:1,password=a@secret"} {
		if _, err := ParseAddress(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
