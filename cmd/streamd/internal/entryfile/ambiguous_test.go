package entryfile

import (
	"strings"
	"testing"
)

func TestQuotesThatMaySwallowRows(t *testing.T) {
	const short = "n\titem\tnote\n1\t\"Big\ta\n2\tMug\n3\tTV 12\"\tc\n4\tCap\td\n"
	checkFiles(t, []fileCase{
		{short, Options{}, "", "line 2: quotes join 3 lines"},
		{strings.NewReplacer("\t", "|", "\n", "\r\n").Replace(short), Options{}, "", "quotes join 3 lines"},
		{short, Options{Quoting: "off", ShortRows: true},
			`n=1 item="Big note=a |n=2 item=Mug |n=3 item=TV 12" note=c |n=4 item=Cap note=d |`, ""},
		{"n\titem\n1\t\"Big\n2\n3\tTV\"\n", Options{}, "", "quotes join"},
		{"item\tn\n\"Big\t1\nMug\nTV\"\t3\n", Options{}, "", "quotes join"},
		{"n\titem\n1\t\"Big\n2\tMug\tlong\n3\tTV\"\n", Options{}, "", "quotes join"},
		{"n\titem\tnote\n1\t\"Big\n2\tTV 12\"\tc\n", Options{}, "", "quotes join"},
		{"n\titem\n1\t\"Big\n2\tMug\nTV 12\"\n", Options{}, "", "quotes join"},
		{"n,item\n1,\"Big\n2\n3,TV 12\"\n", Options{}, "n=1 item=Big\n2\n3,TV 12 |", "quotes join"},

		{"n\tlog\n1\t\"panic\nmain()\n\tmain.go:12\"\n", Options{}, "n=1 log=panic\nmain()\n\tmain.go:12 |", ""},
		{"n\tto\tx\n1\t\"Ann\nElm St 12\"\ty\n", Options{}, "n=1 to=Ann\nElm St 12 x=y |", ""},
		{"n\ttext\n1\t\"\"\"a\"\"\nb\nc\t1\"\n", Options{}, "n=1 text=\"a\"\nb\nc\t1 |", ""},
		{"\"n\"\t\"text\"\n1\t\"a\nb\nc\t1\"\n", Options{}, "n=1 text=a\nb\nc\t1 |", ""},
		{"n\ttext\n1\t\"a\nb\tc\nd\"\n", Options{}, "n=1 text=a\nb\tc\nd |", "quotes join"},
		{"n\ttext\n1\t\"a\nb\tc\nd\"\n2\t\"Big\n3\t12\"\n", Options{}, "n=1 text=a\nb\tc\nd |", "line 5: quotes join"},
	})
}

func TestSingleColumnWithSeparators(t *testing.T) {
	for _, text := range []string{
		"name\nDoe,Jo\nLee,Al\n",
		"Full Name\nDoe,Jo\nLee,Al\n",
		"Tags\nred;green\nblue;pink\n",
		"tags\nred\nblue|pink\ngrey|tan\n",
		"fruits\napple\tpear\nfig\tplum\n",
		"Trips\nBonn,Rome\nOslo,Bonn\n",
		"Address\nElm St 5,Rye\nOak Rd 7,New York City\n",
		"comment\nfine,but high price\nslow,never again\n",
		"size\nS;M\nL;XL\nM;42\n",
		"point\n1.5,2.5\n3.5,4.5\n",
		"name\nDoe, Jo\nLee, Al\n",
	} {
		lines := strings.Split(strings.TrimSpace(text), "\n")
		want := ""
		for _, line := range lines[1:] {
			want += lines[0] + "=" + line + " |"
		}
		checkFiles(t, []fileCase{{text, Options{}, "", "--header-line"}, {text, Options{HeaderLine: 1}, want, ""}})
	}
}

func TestTitlesNeedNoFlag(t *testing.T) {
	checkFiles(t, []fileCase{
		{"staff\nname,city\nAnn,Bonn\n", Options{}, "name=Ann city=Bonn |", "line 2"},
		{"Addresses\nFirstName,Town\nAnn,Bonn\n", Options{}, "FirstName=Ann Town=Bonn |", "line 2"},
		{"zoo\nspecies,habitat\nLion,Plain\n", Options{}, "species=Lion habitat=Plain |", "line 2"},
		{"Zoo\nSpecies,Habitat\nLion,Plain\n", Options{}, "Species=Lion Habitat=Plain |", "--header-line 1"},
		{"tags\nred,uses\nx,1\n", Options{}, "red=x uses=1 |", "line 2"},
		{"tags\n\nred,tan\nx,y\n", Options{}, "red=x tan=y |", "line 3"},
		{"tags,\nred,tan\nx,y\n", Options{}, "red=x tan=y |", "line 2"},
		{"tags\n\"red\",\"tan\"\nx,y\n", Options{}, "red=x tan=y |", "line 2"},
		{"name\n\"Doe, Jo\"\n\"Lee, Al\"\n", Options{Format: "csv"}, "name=Doe, Jo |name=Lee, Al |", ""},
		{"Doe, Jo\nLee, Al\n", Options{}, "Doe=Lee Jo=Al |", "--field NAME"},
	})
}
