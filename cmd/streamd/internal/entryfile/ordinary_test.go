package entryfile

import (
	"cmp"
	"io"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

func TestOrdinaryFiles(t *testing.T) {
	const inches = "n\titem\n1\t\"Big\n2\tMug\n3\tTV 27\"\n4\tCap\n"
	checkFiles(t, []fileCase{
		{inches, Options{}, "", "line 2: quotes join 3 lines"},
		{strings.NewReplacer("\n", "\r\n", "\t", "|").Replace(inches), Options{}, "", "quotes join 3 lines"},
		{inches, Options{Quoting: "off"}, `n=1 item="Big |n=2 item=Mug |n=3 item=TV 27" |n=4 item=Cap |`, ""},
		{inches, Options{Quoting: "on"}, "n=1 item=Big\n2\tMug\n3\tTV 27 |n=4 item=Cap |", ""},
		{"a\tb\n1\t\"x\ny\"\n", Options{}, "a=1 b=x\ny |", ""},
		{"a,b\n1,\"Elm St\nRye, NY\"\n", Options{}, "a=1 b=Elm St\nRye, NY |", "--quoting off"},
		{"a\tb\n1\tx\n2\t\"Big\" TV\n", Options{}, "a=1 b=x |", "--quoting off"},

		{"\"Year\", \"Quantity\"\n2024, 7\n", Options{}, "Year=2024 Quantity=7 |", ""},
		{"a, \"b\"\nx, y\na, \"b\"\nu, \" v\"\n", Options{}, "a=x b=y |a=u b= v |", ""},
		{"a, b\n1, 2\na, b\n3, 4\n", Options{}, "a=1 b=2 |a=3 b=4 |", ""},
		{"a,b\n1, 2\n3, 4\n", Options{}, "a=1 b=2 |a=3 b=4 |", ""},
		{"1, 2\n", Options{Columns: []string{"a", "b"}}, "a=1 b=2 |", ""},
		{"a,b\n1, x\n", Options{}, "a=1 b= x |", ""},

		{"item,price\nSticker,free\nMug,9.50\nShirt,19.00\n", Options{},
			"item=Sticker price=free |item=Mug price=9.50 |item=Shirt price=19.00 |", "--header-line 2"},
		{"a,b,c\nu,open,open\nv,open,open\nw,1,2\nx,3,4\n", Options{},
			"a=u b=open c=open |a=v b=open c=open |a=w b=1 c=2 |a=x b=3 c=4 |", "--header-line 3"},
		{"Shop,Bonn\nitem,price\nMug,9.50\nShirt,19.00\n", Options{}, "", "this may be the header"},
		{"Report,Bonn\na,b\nx,1\ny,2\n", Options{}, "", "this may be the header"},
		{"land,2023,2024,2025\nx,1,2,3\n", Options{}, "land=x 2023=1 2024=2 2025=3 |", "years"},
		{"Ann,2023,2024,2025\nBo,1999,2003,2004\n", Options{}, "", "looks like a value"},
		{"\"a\",\"b\"\r\n\"1\",5,6\r\n\"2\",7,8\r\n", Options{}, "column1=1 a=5 b=6 |column1=2 a=7 b=8 |", "row numbers"},
		{"id,price\n1,9,50\n2,3,20\n", Options{}, "", "the row has 3 cells"},

		{"a,b,c\n1,x\n2,y,z\n3,u\n", Options{}, "a=1 b=x |a=2 b=y c=z |a=3 b=u |", "rows end early"},
		{"a,b,c\n1,x,y\n2,u", Options{}, "a=1 b=x c=y |", "--short-rows"},
		{"a,b,c\nx,y\nu,v", Options{ShortRows: true}, "a=x b=y |a=u b=v |", ""},
		{"price, EUR,b\n1,x\n2,y\n", Options{}, "", "the header is not clear"},

		{"a,b\nx,\"1,250.00\"\n", Options{}, "a=x b=1,250.00 |", `number: --decimal-point "b" stores 1250.00`},
		{"a;b\nx;1,250\n", Options{}, "a=x b=1,250 |", `--decimal-point "b" stores 1250, --decimal-comma "b" stores 1.250`},
		{"a;b\n" + strings.Repeat("x;1\n", 200) + "x;0,250\n", Options{},
			strings.Repeat("a=x b=1 |", 200) + "a=x b=0,250 |", `number: --decimal-comma "b" stores 0.250`},
		{
			"a;b\nx;-1,250.00\ny;1'250\nz;1,25\n",
			Options{DecimalPoint: []string{"b"}},
			"a=x b=-1250.00 |a=y b=1250 |",
			"not a number like 1,234.50",
		},

		{`{"job":"bill","data":[{"a":1},{"a":2}]}`, Options{}, `job=bill data=[{"a":1},{"a":2}] |`, ``},
		{`{"job":"bill","data":{"n":12345678901234567890}}`, Options{}, `job=bill data={"n":12345678901234567890} |`, ``},
		{`{"n":2,"data":[{"a":1},{"a":2}]}`, Options{}, `n=2 data=[{"a":1},{"a":2}] |`, `jq -c '."data"[]'`},
		{`{"d":[{"a":1},{"a":2}]} {"d":1}`, Options{}, `d=[{"a":1},{"a":2}] |d=1 |`, ""},
		{`{"d":[{"a":1},{"a":2}]}`, Options{Format: "objects"}, `d=[{"a":1},{"a":2}] |`, ""},
	})
}

type fileCase struct {
	text string
	o    Options
	want string // the entries
	says string // in the remarks or the error; "": there is neither
}

func checkFiles(t *testing.T, cases []fileCase) {
	t.Helper()
	for _, c := range cases {
		c.o.MaxBytes = 1 << 20
		r, err := NewReader(strings.NewReader(c.text), "", c.o)
		got := ""
		for e := new(Entry); err == nil; {
			if err = r.Read(e); err == nil {
				got += show(e)
			}
		}
		said := strings.Join(r.Remarks, "\n")
		if err != io.EOF {
			said += err.Error()
		}
		if got != c.want || !strings.Contains(said, c.says) || c.says == "" && said != "" {
			t.Errorf("%.60q: %.90q, %s", c.text, got, cmp.Or(said, "no remark"))
		}
	}
}

func TestHugeDocumentIsRefusedEarly(t *testing.T) {
	suite.Long(t, "reads 128 MiB")
	element := `{"a":"` + strings.Repeat("x", 1<<20) + `"},`
	for _, field := range []string{"", "d"} {
		parts := []io.Reader{strings.NewReader(`{"data":[`)}
		for range 70 {
			parts = append(parts, strings.NewReader(element))
		}
		_, err := readAll(io.MultiReader(parts...), Options{MaxBytes: 512 << 20, Field: field})
		if err == nil || !strings.Contains(err.Error(), "over 64 MiB") {
			t.Errorf("--field %q: %v", field, err)
		}
	}
}
