package rdb

import (
	"encoding/binary"
	"errors"
)

// The payload of FUNCTION DUMP has the records that an RDB file has for libraries:
//
//	per library: 245 u8 | code
//	version u16 | CRC-64

// versionOfLibraries is the version of Redis 7.0. Every server with functions accepts it.
const versionOfLibraries = 10

// Errors of DecodeLibraries, besides ErrChecksum and ErrFormat.
var (
	ErrNoLibrary    = errors.New("rdb: the payload has something other than libraries")
	ErrEarlyLibrary = errors.New("rdb: the payload is from a release candidate of Redis 7.0")
)

// AppendLibraries appends the payload of FUNCTION DUMP for libraries with the given codes.
func AppendLibraries(dst []byte, codes [][]byte) []byte {
	from := len(dst)
	for _, code := range codes {
		dst = appendText(append(dst, markFunctions), code)
	}
	return seal(dst, from, versionOfLibraries)
}

// DecodeLibraries returns the codes in a payload of FUNCTION DUMP. They may alias the payload.
func DecodeLibraries(payload []byte) (codes [][]byte, err error) {
	end := len(payload) - tailBytes
	if end < 0 {
		return nil, ErrChecksum
	}
	if want := binary.LittleEndian.Uint64(payload[end+2:]); want != 0 && want != sum(payload[:end+2]) {
		return nil, ErrChecksum
	}
	for r := (reader{b: payload[:end]}); len(r.b) > 0; {
		switch r.byte() {
		case markFunctions:
		case markEarlyFuncs:
			return nil, ErrEarlyLibrary
		default:
			return nil, ErrNoLibrary
		}
		codes = append(codes, r.text())
		if r.bad {
			return nil, ErrFormat
		}
	}
	return codes, nil
}
