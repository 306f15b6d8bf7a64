// Package entryfile reads and writes entries as JSON, CSV and lines of text. It keeps one entry in
// memory at a time.
//
// A Reader takes files as editors and spreadsheets save them. It refuses a file that can be read in
// two ways, and its errors name the flags of `streamd add` that decide the case. It returns an
// entry as soon as the entry's last byte has arrived, so input may trickle.
//
// AppendJSON loses nothing: a Reader returns the same entry. A Table is for spreadsheets.
package entryfile
