package script

import (
	"fmt"
	"math"
	"math/bits"

	"github.com/streamd/streamd/server/script/lua"
)

// bitFunctions are the functions of Lua BitOp, which work on signed numbers of 32 bits.
func bitFunctions() map[string]lua.Go {
	functions := map[string]lua.Go{"tohex": toHex}
	for name, f := range map[string]func(b uint32) uint32{
		"tobit": func(b uint32) uint32 { return b },
		"bnot":  func(b uint32) uint32 { return ^b },
		"bswap": bits.ReverseBytes32,
	} {
		functions[name] = func(L *lua.State) int { return pushBits(L, f(checkBits(L, 1))) }
	}
	for name, f := range map[string]func(a, b uint32) uint32{
		"band": func(a, b uint32) uint32 { return a & b },
		"bor":  func(a, b uint32) uint32 { return a | b },
		"bxor": func(a, b uint32) uint32 { return a ^ b },
	} {
		functions[name] = func(L *lua.State) int {
			b := checkBits(L, 1)
			for i := L.Top(); i > 1; i-- {
				b = f(b, checkBits(L, i))
			}
			return pushBits(L, b)
		}
	}
	for name, f := range map[string]func(b uint32, n int) uint32{
		"lshift":  func(b uint32, n int) uint32 { return b << n },
		"rshift":  func(b uint32, n int) uint32 { return b >> n },
		"arshift": func(b uint32, n int) uint32 { return uint32(int32(b) >> n) },
		"rol":     bits.RotateLeft32,
		"ror":     func(b uint32, n int) uint32 { return bits.RotateLeft32(b, -n) },
	} {
		functions[name] = func(L *lua.State) int {
			b := checkBits(L, 1)
			return pushBits(L, f(b, int(checkBits(L, 2)&31)))
		}
	}
	return functions
}

// checkBits returns the lowest 32 bits of a number, after rounding it. Numbers above 2^51 lose
// their lowest bits.
func checkBits(L *lua.State, n int) uint32 {
	const shift = 1<<52 + 1<<51 // moves the bits of an integer to the end of a float64's fraction
	return uint32(math.Float64bits(L.CheckNumber(n) + shift))
}

func pushBits(L *lua.State, b uint32) int {
	L.Push(lua.Number(int32(b)))
	return 1
}

// toHex returns the lowest hexadecimal digits of a number. The second argument says how many; if it
// is negative, the digits are in upper case.
func toHex(L *lua.State) int {
	b, n, format := checkBits(L, 1), 8, "%08x"
	if L.Top() > 1 {
		n = int(int32(checkBits(L, 2)))
	}
	if n < 0 {
		n, format = -n, "%08X"
	}
	L.Push(lua.String(fmt.Sprintf(format, b)[8-min(n, 8):]))
	return 1
}
