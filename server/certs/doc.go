// Package certs builds crypto/tls configurations from the files and options in the settings: the
// certificate of this server, the authorities that it trusts, and the versions and ciphers that it
// uses.
//
//	Options ─▶ Open ─▶ Store ─▶ Server(), Client(): a tls.Config for the next handshake
//
// A Store checks its files before each handshake, so certificates and authorities can be replaced
// without a restart. If the new files are unusable, it keeps the old configuration. Otherwise it
// builds a new tls.Config with new session ticket keys. So a client cannot use a ticket after the
// authority of its certificate was removed.
package certs
