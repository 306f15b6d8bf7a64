package rdb

// field is a part of a value's layout.
type field struct {
	kind  byte    // one of the letters described at layouts
	bytes uint64  // for kind '8': total size of a run of such fields
	items []field // for kind '*': the fields that are repeated
}

// Types that this server does not support, or supports only in the form that DUMP returns.
const (
	typeModuleEarly   = 6 // release candidates of 4.0
	typeModule        = 7
	typeArray         = 28
	typeHashRefPack   = 30 // as typeHashNamesPack, but the names are those of a template in the file
	typeHashRef       = 32 // as typeHashNames
	typeBitmap        = 33
	typeLimiter       = 36
	typePathsValkey   = 23
	numTypes          = 37
	layoutOfGroups    = "*(tll*(888l)*(t8*(88)))"
	layoutOfGroups70  = "*(tlll*(888l)*(t8*(88)))"
	layoutOfGroups72  = "*(tlll*(888l)*(t88*(88)))"
	layoutOfGroups88  = "*(tlll*(888l)*(t88*(88))*(88))"
	layoutOfProducers = "ll*(t*(tll))ll"
)

// layouts tells what a value of each type consists of in a file.
//
//	t      a text
//	l      a length
//	8      eight bytes
//	d      a score in decimal
//	*( )   a count, then that many repetitions of the part in parentheses
//	a      an array
var layouts = compile([numTypes]string{
	typeString:           "t",
	typeList:             "*(t)",
	typeSet:              "*(t)",
	typeZSet:             "*(td)",
	typeHash:             "*(tt)",
	typeZSetBinary:       "*(t8)",
	typeHashZipmap:       "t",
	typeListZiplist:      "t",
	typeSetInts:          "t",
	typeZSetZiplist:      "t",
	typeHashZiplist:      "t",
	typeListQuicklist:    "*(t)",
	typeStream:           "*(tt)lll" + layoutOfGroups,
	typeHashListpack:     "t",
	typeZSetListpack:     "t",
	typeListNodes:        "*(lt)",
	typeStream70:         "*(tt)llllllll" + layoutOfGroups70,
	typeSetListpack:      "t",
	typeStream72:         "*(tt)llllllll" + layoutOfGroups72,
	typeHashTimedEarly:   "*(ltt)",
	typeHashPackTimedOld: "t",
	typeHashTimed:        "8*(ltt)",
	typeHashPackTimed:    "8t",
	typeStream86:         "*(tt)llllllll" + layoutOfGroups72 + layoutOfProducers,
	typeStream88:         "*(tt)llllllll" + layoutOfGroups88 + layoutOfProducers,
	typeArray:            "a",
	typeBitmap:           "lt",
	typeSetTimedPack:     "8t",
	typeSetTimed:         "8*(lt)",
	typeLimiter:          "l",
})

// valkeyLayouts has the types whose numbers mean something else in Valkey.
var valkeyLayouts = compile([numTypes]string{
	typeHashValkey:  "*(tt8)",
	typePathsValkey: "*(t*(tt))",
	typeSetValkey:   "*(t8)",
})

func compile(texts [numTypes]string) (all [numTypes][]field) {
	for kind, text := range texts {
		all[kind], _ = compileOne(text)
	}
	return all
}

// compileOne compiles a layout up to its end or to the parenthesis that closes it.
func compileOne(text string) (fields []field, rest string) {
	for len(text) > 0 && text[0] != ')' {
		f := field{kind: text[0]}
		text = text[1:]
		switch {
		case f.kind == '*':
			f.items, text = compileOne(text[1:])
			text = text[1:]
		case f.kind == '8' && len(fields) > 0 && fields[len(fields)-1].kind == '8':
			fields[len(fields)-1].bytes += 8
			continue
		case f.kind == '8':
			f.bytes = 8
		}
		fields = append(fields, f)
	}
	return fields, text
}

// layout returns the layout of a type, nil if it is not known.
func layout(kind byte, version uint16) []field {
	switch {
	case kind >= numTypes:
		return nil
	case version >= valkey && kind > typeStream72:
		return valkeyLayouts[kind]
	}
	return layouts[kind]
}

// passFields reads a value without looking at it.
func (in *input) passFields(fields []field) {
	for i := range fields {
		f := &fields[i]
		switch f.kind {
		case 't':
			in.passText()
		case 'l':
			in.length()
		case '8':
			in.pass(f.bytes)
		case 'd':
			if n := in.byte(); n < decimalNaN {
				in.pass(uint64(n))
			}
		case '*':
			for n := in.length(); n > 0 && in.err == nil; n-- {
				in.passFields(f.items)
			}
		case 'a':
			in.passArray()
		}
	}
}

// Kinds of the parts of a module's value.
const (
	moduleEnd = iota
	moduleSigned
	moduleUnsigned
	moduleFloat
	moduleDouble
	moduleText
)

// passModule reads the parts of a module's value, up to their end mark.
func (in *input) passModule() {
	for in.err == nil {
		switch in.length() {
		case moduleEnd:
			return
		case moduleSigned, moduleUnsigned:
			in.length()
		case moduleFloat:
			in.pass(4)
		case moduleDouble:
			in.pass(8)
		case moduleText:
			in.passText()
		default:
			in.fail()
		}
	}
}

// passArray reads an array: the element count, the position of the next insert, and then the index,
// kind and value of each element.
func (in *input) passArray() {
	n := in.length()
	if in.length() == 1 {
		in.length()
	}
	for ; n > 0 && in.err == nil; n-- {
		in.length()
		switch in.length() {
		case 1, 2: // an integer, a float64
			in.pass(8)
		default:
			in.passText()
		}
	}
}

// moduleName returns the name encoded in the id of a module type. The id has nine characters of six
// bits each, then a version of ten bits.
func moduleName(id uint64) string {
	const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	var name [9]byte
	for i := range name {
		name[i] = characters[id>>(10+6*(8-i))&63]
	}
	return string(name[:])
}
