package filter

import (
	"bytes"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/field"
)

func order() *field.List {
	l := field.List(bytes.Split([]byte(`type|new|type|paid|amount|120.50|region|eu|zip|01234|user|9007199254740993|unit `+
		`price|7|größe|XL|dlq-reason|fatal|`+
		`vip|True|test|0|note||tags|["gift", 7, "a b"]|data|{"order":{"total":99,"gone":null},"limit":100}`), []byte("|")))
	return &l
}

var holding = []string{
	`.type == "paid" and .amount > 100 and .region in ["eu", "us"]`, `.type=='paid'&&.amount>=120.5`, `"paid" == .type`, `.type != "new"`,
	`.zip == 1234`, `.zip == "01234"`, `.zip != "1234"`, `.zip in [1, 1234]`, `.zip not in ["1234"]`, `.amount == 1.205e2`, `.amount < "2"`,
	`.user == 9007199254740993`, `.user > 9007199254740992`, `.user % 10 == 3`, `.type != 5`, `.type < .zip or .type > .region`,
	`."unit price" == 7`, `.größe == "XL"`, `.dlq-reason == "fatal"`, `.data.order.total < .data.limit`, `.data."limit" == 100`,
	`.vip`, `.vip == true`, `false == .test`, `.type != true`, `not .test`, `!.note`, `not .missing`, `.missing == null`, `null != .note`,
	`.data.order.gone == null`, `not .missing == 1`, `.missing == 1 or .vip`,
	`true`, `.test OR NOT (.test AND .vip)`, `.vip or .test and .test`,
	`"gift" in .tags`, `7.0 in .tags`, `"gif" not in .tags`, `"ai" in .type`, `.region in "us eu"`, `.type not in []`,
	`0.1 + 0.2 == 0.3`, `.amount * 2 - 1 == 240`, `1 + 2 * 3 == 7`,
	`(1 + 2) * 3 == 9`, `10 - 2 - 3 == 5`, `2 ** 3 ** 2 == 512`, `-2 ** 2 == -4`,
	`-.amount < -120`, `.amount / 4 == 30.125`, `.zip == .amount * 0 + .zip`, `.amount - 121.5 in [-1]`, `"a\"b\n" != 'a\'b'`,
}

var failing = []string{
	`.type == "new"`, `.type == "PAID"`, `.zip == "1234"`, `.user == 9007199254740992`,
	`.type > 5`, `.type <= 5`, `.test`, `.note`, `false`,
	`.missing == 1`, `.missing != 1`, `.missing != "a"`, `.missing in ["a"]`,
	`.missing not in ["a"]`, `"a" not in .missing`, `.type != .missing`,
	`.missing != true`, `.note == null`, `.type + 1 != 0`, `1 / .test != 0`,
	`7 in .zip`, `"a" in .tags`, `.region in [1]`, `.type.x == "paid"`,
}

func TestMatch(t *testing.T) {
	var m Matcher
	for want, texts := range map[bool][]string{true: holding, false: failing} {
		for _, text := range texts {
			f, err := Parse(text)
			if err != nil {
				t.Errorf("%s: %v", text, err)
				continue
			}
			entry := order()
			if got := m.Match(f, entry); got != want {
				t.Errorf("%s is %v", text, got)
			}
			if n := testing.AllocsPerRun(1, func() { m.Match(f, entry) }); n > 0 {
				t.Errorf("%s allocates %v times", text, n)
			}
		}
	}
}

func TestErrorsShowThePlace(t *testing.T) {
	for text, want := range map[string]string{
		``:                        `at its end, a field, a text or a number is expected`,
		`.type = "paid"`:          `at character 7 (= "paid"), comparisons are written == != < <= > >=`,
		`.a === 1`:                `at character 4 (=== 1), comparisons are written == != < <= > >=`,
		`.a <> 1`:                 `at character 4 (<> 1), comparisons are written == != < <= > >=`,
		`.a == 1 = 2`:             `at character 9 (= 2), comparisons are written == != < <= > >=`,
		`type == "paid"`:          `at character 1 (type == "paid"), a field needs a dot before its name, and a text needs quotes`,
		`.größe == XL`:            `at character 11 (XL), a field needs a dot before its name, and a text needs quotes`,
		`.a == "x`:                `at character 7 ("x), the closing quote is missing`,
		`.a == "\d"`:              `at character 8 (\d"), a backslash goes before a quote, a backslash, n, r or t`,
		`. a`:                     `at character 1 (. a), a dot goes before a name: .amount or ."unit price"`,
		`.a > 10kg`:               `at character 6 (10kg), this is no number; text goes in quotes`,
		`.a == 1 .b == 2`:         `at character 9 (.b == 2), an operator is expected, such as == or 'and'`,
		`.a == 1 and`:             `at its end, a field, a text or a number is expected`,
		`.a == "x" or "y"`:        `at character 14 ("y"), a condition is expected, such as .type == "paid"`,
		`.a + 1`:                  `at character 1 (.a + 1), a condition is expected, such as .type == "paid"`,
		`1 < .a < 5`:              `at character 8 (< 5), two comparisons need 'and' between them`,
		`(.a == 1`:                `at its end, a closing parenthesis is expected`,
		`.a == 1)`:                `at character 8 ()), the opening parenthesis is missing`,
		`.a == ["x"]`:             `at character 4 (== ["x"]), a list goes after 'in'`,
		`.a in ["x" "y"]`:         `at character 12 ("y"]), a comma or ] is expected`,
		`.a in [.b]`:              `at character 8 (.b]), a list has texts and numbers only`,
		`.a in 5`:                 `at character 4 (in 5), 'in' needs a list such as ["eu", "us"], a text or a field`,
		`.a not 5`:                `at character 8 (5), 'in' is expected`,
		`.a < null`:               `at character 4 (< null), true, false and null are compared with a field, by == or !=`,
		`.a + "x" == 1`:           `at character 6 ("x" == 1), only numbers and fields can be calculated with`,
		`.a + 1 == "2"`:           `at character 8 (== "2"), a text cannot be compared with a number`,
		`(.a == 1) == .b`:         `at character 11 (== .b), only values can be compared, and this is a condition`,
		strings.Repeat("(", 200):  `at character 102 (((((((((((((((((), it nests more than 100 levels deep`,
		strings.Repeat(" ", 40e3): `it has 40000 bytes, and may have 32768`,
	} {
		if _, err := Parse(text); err == nil || err.Error() != want {
			t.Errorf("%.40s:\n got %v\nwant %s", text, err, want)
		}
	}
}

// No expression and no value makes a panic, and `not` always gives the opposite.
func FuzzFilter(f *testing.F) {
	for _, text := range append(holding, failing...) {
		f.Add(text, []byte(`[1e400, "\u00e9"]`))
	}
	f.Fuzz(func(t *testing.T, text string, value []byte) {
		filter, err := Parse(text)
		if err != nil {
			return
		}
		var m Matcher
		entry := append(*order(), []byte("amount"), value, []byte("tags"), value)
		got := m.Match(filter, &entry)
		if opposite, err := Parse("not (" + text + ")"); err == nil && m.Match(opposite, &entry) == got {
			t.Errorf("%s and its opposite are both %v", text, got)
		}
	})
}
