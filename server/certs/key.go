package certs

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"hash"
)

var (
	errNoPassword    = errors.New("the key is encrypted, and no password for it is set")
	errWrongPassword = errors.New("the password of the key is wrong")
)

// openKey decrypts the text of a key file, and returns the key as unencrypted PEM. A key that is
// not encrypted is returned unchanged.
func openKey(text []byte, password string) ([]byte, error) {
	for rest := text; ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return text, nil // crypto/tls reports the problem
		}
		old := block.Headers["DEK-Info"] != "" // written by `openssl rsa -traditional`
		if !old && block.Type != "ENCRYPTED PRIVATE KEY" {
			continue
		}
		if password == "" {
			return nil, errNoPassword
		}
		if old {
			der, err := x509.DecryptPEMBlock(block, []byte(password)) //nolint:staticcheck // an insecure old form, but such files exist
			if err != nil {
				return nil, errWrongPassword
			}
			return pem.EncodeToMemory(&pem.Block{Type: block.Type, Bytes: der}), nil
		}
		der, err := decryptPKCS8(block.Bytes, password)
		if err != nil {
			return nil, err
		}
		return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
	}
}

// ASN.1 structures of an encrypted key, from RFC 5958 (PKCS #8) and RFC 8018 (PKCS #5).
type (
	encryptedKey struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	pbes2Params struct{ Derivation, Encryption pkix.AlgorithmIdentifier }
	pbkdf2Salt  struct {
		Salt       []byte
		Iterations int
		KeyBytes   int                      `asn1:"optional"`
		PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
	}
)

// maxIterations bounds the PBKDF2 iterations that a key file can demand. OpenSSL uses 2048, and
// careful users choose a few hundred thousand.
const maxIterations = 2_000_000

func decryptPKCS8(der []byte, password string) ([]byte, error) {
	var key encryptedKey
	var params pbes2Params
	var salt pbkdf2Salt
	if _, err := asn1.Unmarshal(der, &key); err != nil {
		return nil, fmt.Errorf("encrypted key: %w", err)
	}
	if key.Algorithm.Algorithm.String() != "1.2.840.113549.1.5.13" {
		return nil, errKeyForm(key.Algorithm)
	}
	if _, err := asn1.Unmarshal(key.Algorithm.Parameters.FullBytes, &params); err != nil {
		return nil, fmt.Errorf("encrypted key: %w", err)
	}
	if params.Derivation.Algorithm.String() != "1.2.840.113549.1.5.12" {
		return nil, errKeyForm(params.Derivation)
	}
	if _, err := asn1.Unmarshal(params.Derivation.Parameters.FullBytes, &salt); err != nil {
		return nil, fmt.Errorf("encrypted key: %w", err)
	}
	digest, length := hashOf(salt.PRF.Algorithm), aesBytes(params.Encryption.Algorithm)
	if digest == nil || salt.Iterations < 1 || salt.Iterations > maxIterations {
		return nil, errKeyForm(salt.PRF)
	}
	if length == 0 {
		return nil, errKeyForm(params.Encryption)
	}
	var iv []byte
	if _, err := asn1.Unmarshal(params.Encryption.Parameters.FullBytes, &iv); err != nil || len(iv) != aes.BlockSize {
		return nil, errKeyForm(params.Encryption)
	}
	secret, err := pbkdf2.Key(digest, password, salt.Salt, salt.Iterations, length)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	if len(key.Data) == 0 || len(key.Data)%aes.BlockSize != 0 {
		return nil, errors.New("encrypted key: cut off")
	}
	plain := make([]byte, len(key.Data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, key.Data)
	padding := int(plain[len(plain)-1])
	if padding == 0 || padding > aes.BlockSize {
		return nil, errWrongPassword
	}
	plain = plain[:len(plain)-padding]
	if _, err := x509.ParsePKCS8PrivateKey(plain); err != nil {
		return nil, errWrongPassword
	}
	return plain, nil
}

func errKeyForm(a pkix.AlgorithmIdentifier) error {
	return fmt.Errorf("the key is encrypted in a way that is not supported (%v): "+
		"write it again with `openssl pkcs8 -topk8 -v2 aes-256-cbc`", a.Algorithm)
}

// hashOf returns the hash function of a key derivation. Old files name none and use SHA-1.
func hashOf(id asn1.ObjectIdentifier) func() hash.Hash {
	switch id.String() {
	case "", "1.2.840.113549.2.7":
		return sha1.New
	case "1.2.840.113549.2.9":
		return sha256.New
	case "1.2.840.113549.2.10":
		return sha512.New384
	case "1.2.840.113549.2.11":
		return sha512.New
	}
	return nil
}

// aesBytes returns the key length of a cipher, 0 if it is not AES-CBC.
func aesBytes(id asn1.ObjectIdentifier) int {
	switch id.String() {
	case "2.16.840.1.101.3.4.1.2":
		return 16
	case "2.16.840.1.101.3.4.1.22":
		return 24
	case "2.16.840.1.101.3.4.1.42":
		return 32
	}
	return 0
}
