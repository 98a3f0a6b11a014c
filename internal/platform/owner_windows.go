package platform

import "os"

// On Windows a new file inherits the access rules of its directory by itself.

func Inherit(*os.File, string) error            { return nil }
func GiveToDirectoryOwner(string, string) error { return nil }

// IsPrivate is always true. It is asked about files in the temporary directory, and on Windows each user has their own.
func IsPrivate(os.FileInfo) bool { return true }
