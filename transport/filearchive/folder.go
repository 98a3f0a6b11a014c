package filearchive

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
)

// Folder is the directory beside scheduled backups in which they share their files. It has a folder for each node, where a file's
// name is its SHA-256.
const Folder = "files"

// CheckFile returns nil if the file at path has the content with this SHA-256.
func CheckFile(path, sum string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	hash := sha256.New()
	if _, err = io.Copy(hash, f); err == nil && hex.EncodeToString(hash.Sum(nil)) != sum {
		err = errors.New(path + " does not match its checksum")
	}
	return errors.Join(err, f.Close())
}
