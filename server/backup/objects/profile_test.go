package objects

import "testing"

func TestProfile(t *testing.T) {
	for _, tt := range [][3]string{
		{"[default]\r\naws_secret_access_key = a#b;c\\\r\nregion = r", "aws_secret_access_key", `a#b;c\`},
		{`AWS_ACCESS_KEY_ID="a"`, "aws_access_key_id", "a"},
		{"[default]\ns3 =\n  addressing_style = virtual\n", "addressing_style", "virtual"},
		{"[other]\nregion = r", "region", ""},
		{"[default]\nservices = s\n[services s]\ns3 =\n  endpoint_url = http://h:1\n", "endpoint_url", "http://h:1"},
	} {
		if p := (profile{}); !p.add(tt[0]) || p[tt[1]] != tt[2] {
			t.Errorf("%q gives %q", tt[0], p)
		}
	}
}
